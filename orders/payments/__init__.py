"""The payment flow, shared by charges, captures, voids, refunds, payouts and cards.

1. `accept` claims the idempotency key, checks the request and commits an `Operation`.
2. `submit` sends the operation to the provider at most once, outside any transaction.
3. `settle` commits the outcome together with its effects, audit entry and stored response.
4. `look_up` queries the provider if the outcome is pending or unknown, and settles the result.

Start reading at `accept.move_money`. `movements/` has the code for each operation type, and
`retries/` handles requests whose key was used before.
"""
