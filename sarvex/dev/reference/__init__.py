"""Generate the reference pages from the code: `python -m sarvex.dev.reference`."""
