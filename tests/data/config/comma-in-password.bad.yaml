clusters: [{ name: a, seeds: "redis://:hunter2,hunter2@h" }]
# wanted: 1:23: clusters[0].seeds[0]: the port is not a number from 1 to 65535
# wanted: 1:23: clusters[0].seeds[1]: a user or password needs a scheme, as in redis://user:password@host:port, and a comma in it is written %2C
