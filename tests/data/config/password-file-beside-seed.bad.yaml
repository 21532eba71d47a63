clusters:
  - { name: a, seeds: ["redis://u:hunter2@h"], password_file: p }
# wanted: 2:48: clusters[0].password_file: the seeds name a password too: wanted one
