clusters:
  - { name: a, seeds: [h], limits: { ignored_error_commands: ["RENAME a b"] } }
# wanted: 2:38: clusters[0].limits.ignored_error_commands: wanted the name of a command, such as RENAME or XGROUP CREATE
