"""An assistant's budget on the buyer's pages."""
