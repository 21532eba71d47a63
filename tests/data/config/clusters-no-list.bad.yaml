clusters: "redis://u:hunter2@h"
# wanted: 1:1: clusters: found text, wanted a list
