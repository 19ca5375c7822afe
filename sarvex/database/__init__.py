"""Django's PostgreSQL backend, extended with deadlines and connection health checks."""
