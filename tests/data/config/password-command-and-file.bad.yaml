clusters:
  - { name: a, seeds: [h], password_file: p, password_command: [token] }
# wanted: 2:46: clusters[0].password_command: password_file and password_command are both given: wanted one
