- name: a
# wanted: 1:1: found a list, wanted a map of keys
