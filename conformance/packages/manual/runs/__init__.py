"""The tests that run examples, by subject."""
