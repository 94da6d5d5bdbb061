"""Accounts that may be in different shards. No account is overdrawn, and no reader sees half a transfer."""

from sequitur import Change, NotMet, Store

PREFIX = "account/"


def open_accounts(store: Store, amounts: dict[str, int]) -> None:
    """Create all the accounts, or none if one of them exists."""
    store.write(Change(PREFIX + name, amount, if_absent=True) for name, amount in amounts.items())


def transfer(store: Store, source: str, target: str, amount: int) -> bool:
    """Move an amount atomically, and return whether the source account had enough money."""
    try:
        store.write([Change(PREFIX + source, add=-amount, min=0), Change(PREFIX + target, add=amount, min=0)])
    except NotMet:
        return False
    return True


def balances(store: Store) -> dict[str, int]:
    """Return a consistent snapshot of all balances."""
    return {entry.key.removeprefix(PREFIX): entry.value for entry in store.snapshot(PREFIX)}
