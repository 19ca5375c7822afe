"""After a restore, end the access that was ended in the lost period, or may have been."""
