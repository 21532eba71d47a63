"""The third deck of the follower, which disturbs the operations of `repair`."""
