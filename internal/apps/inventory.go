package apps

import (
	"context"
	"errors"

	"github.com/sequitur-kv/sequitur/client"
)

// Inventory keeps the stocks of items. It never sells an item that is not there.
type Inventory struct{ Store *client.Store }

// Restock adds n pieces of an item. It works on both sides of a partition.
func (i Inventory) Restock(ctx context.Context, item string, n int64) error {
	_, err := i.Store.Add(ctx, "stock/"+item, n)
	return err
}

// Sell takes n pieces of an item, and tells whether there were so many.
func (i Inventory) Sell(ctx context.Context, item string, n int64) (sold bool, err error) {
	_, err = i.Store.Add(ctx, "stock/"+item, -n, client.AtLeast(0))
	if errors.Is(err, client.NotMet) {
		return false, nil
	}
	return err == nil, err
}

// Stock is the number of pieces of an item.
func (i Inventory) Stock(ctx context.Context, item string) (n int64, err error) {
	_, err = i.Store.Get(ctx, "stock/"+item, &n)
	return n, err
}
