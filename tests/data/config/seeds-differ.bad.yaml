clusters:
  - { name: a, seeds: ["redis://u:hunter2@h", "redis://v:hunter2@h"] }
# wanted: 2:16: clusters[0].seeds: the seeds name different usernames: wanted one
