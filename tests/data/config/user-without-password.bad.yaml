clusters:
  - { name: a, seeds: [h], username: monitor }
# wanted: 2:28: clusters[0].username: a user without password, password_file or password_command
