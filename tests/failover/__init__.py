"""`make failover`: purchases on two Sarvex nodes while their database and Redis fail."""
