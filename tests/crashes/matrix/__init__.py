"""`make crash-matrix`: run every cell repeatedly on dedicated stacks."""
