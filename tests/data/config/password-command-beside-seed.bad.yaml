clusters:
  - { name: a, seeds: ["redis://u:hunter2@h"], password_command: [token] }
# wanted: 2:48: clusters[0].password_command: the seeds name a password too: wanted one
