"""The merchant UI: server-rendered pages that need no JavaScript."""
