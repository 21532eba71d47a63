clusters:
  - { name: a, seeds: [h], password: hunter2, password_file: p }
# wanted: 2:28: clusters[0].password: password and password_file are both given: wanted one
