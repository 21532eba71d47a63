"""The suites "operations" and "obstacles" of the follower, which disturb the operations of `repair`."""
