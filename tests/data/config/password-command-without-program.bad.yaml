clusters:
  - { name: a, seeds: [h], password_command: [] }
# wanted: 2:28: clusters[0].password_command: no program: wanted a list such as [/usr/bin/print-token, --user, monitor]
