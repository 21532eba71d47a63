clusters:
  - { name: a, seeds: [h], password_command: [bin/token] }
# wanted: 2:28: clusters[0].password_command: a relative path: wanted an absolute one, or a name to find in PATH
