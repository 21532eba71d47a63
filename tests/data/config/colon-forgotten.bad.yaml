poll: { interval 7s }
clusters: [{ name: a, seeds: [h, ] }, { name: b, seeds: [h, ~] }]
# wanted: 1:9: poll: unknown key, wanted a colon and a space after `interval`
# wanted: 2:61: clusters[1].seeds[1]: found nothing, wanted a value
