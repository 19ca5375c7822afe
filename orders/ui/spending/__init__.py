"""Pages for mandates, cards, beneficiaries, payouts and approvals, in both UIs."""
