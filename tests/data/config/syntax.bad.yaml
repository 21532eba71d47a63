clusters:
  - name: a
    password: "hunter2
# wanted: 3:15: unclosed quote
