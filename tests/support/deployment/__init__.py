"""Sarvex's processes and deployment files, as an operator uses them."""
