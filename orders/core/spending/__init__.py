"""Usage, pauses and approvals of mandates and budgets."""
