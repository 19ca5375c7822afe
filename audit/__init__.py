"""The append-only audit log, and the hash chain that makes it tamper-evident."""
