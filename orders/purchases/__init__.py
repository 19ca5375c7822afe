"""Read a purchase as a whole: its status, history, comments and work queues."""
