package examples

import (
	"context"
	"errors"

	"github.com/sequitur-kv/sequitur/client"
)

// Inventory tracks the stock of items. It never sells an item that is out of stock.
type Inventory struct{ Store *client.Store }

// Restock adds n units of an item.
func (i Inventory) Restock(ctx context.Context, item string, n int64) error {
	_, err := i.Store.Add(ctx, "stock/"+item, n)
	return err
}

// Sell removes n units of an item, and reports whether that many were in stock.
func (i Inventory) Sell(ctx context.Context, item string, n int64) (sold bool, err error) {
	_, err = i.Store.Add(ctx, "stock/"+item, -n, client.AtLeast(0))
	if errors.Is(err, client.NotMet) {
		return false, nil
	}
	return err == nil, err
}

// Stock returns the number of units of an item.
func (i Inventory) Stock(ctx context.Context, item string) (n int64, err error) {
	_, err = i.Store.Get(ctx, "stock/"+item, &n)
	return n, err
}
