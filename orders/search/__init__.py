"""Find purchases by id, text, amount or date."""
