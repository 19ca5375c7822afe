"""The Universal Commerce Protocol (UCP), translated to the shared checkout calls."""
