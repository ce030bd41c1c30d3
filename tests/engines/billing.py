"""Computes the table of examples/billing.cpp without Penstock."""
import collections
import json

BILLS = "select account, number, balance from bills"


def bills_of(orders):
    """Returns the sorted rows, as psql prints them, for lines with orders."""
    numbers, balances, rows = collections.Counter(), collections.Counter(), []
    for order in map(json.loads, orders.splitlines()):
        account = order["account"]
        numbers[account] += 1
        balances[account] += order["cents"] * 120 // 100
        rows.append(f"{account}|{numbers[account]}|{balances[account]}")
    assert rows
    return sorted(rows)
