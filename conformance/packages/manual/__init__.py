"""The examples of the users' pages, and what tests each of them."""
