# How people note that no password is set.
defaults:
  password: #unset
clusters: [{ name: a, seeds: [h] }]
