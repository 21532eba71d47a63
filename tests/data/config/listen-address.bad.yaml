clusters: [{ name: a, seeds: [h] }]
web: { listen_address: ["19121", ":x"] }
# wanted: 2:25: web.listen_address[0]: no port: wanted host:port, [v6]:port or :port
# wanted: 2:34: web.listen_address[1]: the port is not a number up to 65535: wanted host:port, [v6]:port or :port
