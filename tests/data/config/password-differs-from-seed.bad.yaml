clusters:
  - { name: a, seeds: ["redis://u:hunter2@h"], password: hunter3 }
# wanted: 2:48: clusters[0].password: differs from the password in the seeds: wanted one
