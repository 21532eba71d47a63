REDIS_USER=monitor
REDIS_PASSWORD=hunter2
# wanted: 1:1: found text, wanted a map of keys: this looks like another kind of file, not a configuration
