"""The back office for staff, built on Django's admin.

Model pages are read-only. Each change is a separate action with a confirmation page.
"""
