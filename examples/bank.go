package examples

import (
	"context"
	"errors"

	"github.com/sequitur-kv/sequitur/client"
)

// Bank keeps accounts, which may be in different shards. No account is overdrawn, and no reader sees half a transfer.
type Bank struct{ Store *client.Store }

// Balances are amounts of money, by account.
type Balances map[string]int64

const accountPrefix = "account/"

// Open creates all the accounts, or none if one of them exists.
func (b Bank) Open(ctx context.Context, balances Balances) error {
	var parts []client.Part
	for name, amount := range balances {
		parts = append(parts, client.Put(accountPrefix+name, amount, client.IfAbsent()))
	}
	_, err := b.Store.Write(ctx, parts...)
	return err
}

// Transfer moves an amount atomically, and reports whether the source account had enough money.
func (b Bank) Transfer(ctx context.Context, from, to string, amount int64) (covered bool, err error) {
	_, err = b.Store.Write(ctx,
		client.Add(accountPrefix+from, -amount, client.AtLeast(0)),
		client.Add(accountPrefix+to, amount, client.AtLeast(0))) // amount may be negative
	if errors.Is(err, client.NotMet) {
		return false, nil
	}
	return err == nil, err
}

// List returns a consistent snapshot of all balances.
func (b Bank) List(ctx context.Context) (Balances, error) {
	entries, err := b.Store.Snapshot(ctx, accountPrefix)
	balances := Balances{}
	for _, entry := range entries {
		err = errors.Join(err, balances.setFromEntry(&entry))
	}
	return balances, err
}

// Watch calls show with all balances after each update, until ctx is done.
func (b Bank) Watch(ctx context.Context, show func(Balances)) error {
	balances := Balances{}
	for step, err := range b.Store.Watch(ctx, accountPrefix) {
		if step.All {
			clear(balances)
		}
		for _, change := range step.Changes { // no account is ever deleted
			err = errors.Join(err, balances.setFromEntry(&change.Entry))
		}
		if err != nil {
			return err
		}
		show(balances)
	}
	return nil
}

// setFromEntry stores the balance of the account that entry holds.
func (b Balances) setFromEntry(entry *client.Entry) error {
	var amount int64
	err := entry.Decode(&amount)
	b[entry.Key[len(accountPrefix):]] = amount
	return err
}
