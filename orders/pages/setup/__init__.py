"""The setup checklist and its forms."""
