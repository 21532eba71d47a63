poll: { interval: 5s }
poll: { interval: 6s }
# wanted: 2:1: this key is there twice
