package client

import (
	"context"
	"iter"
	"slices"
	"strings"
)

// Listing selects the items of [Store.List].
type Listing struct {
	Range

	// Delimiter, if set, lists Prefix like a directory. Keys that contain the delimiter after Prefix are replaced by
	// their child prefix, which ends with the delimiter, and counts as one item.
	Delimiter string

	KeysOnly bool // omit values, expiry times and revisions
}

// List is like [Store.RangeEntries], but also yields the revisions, and can list a directory. Keys and child prefixes
// come in one order. To continue a listing, pass the key of its last item as After or, in reverse, as End.
func (s *Store) List(ctx context.Context, l Listing) iter.Seq2[Item, error] {
	pages := s.listPages(ctx, listing{Range: l.Range, delimiter: l.Delimiter, values: !l.KeysOnly, revisions: !l.KeysOnly})
	return func(yield func(Item, error) bool) {
		for page, err := range pages {
			if err != nil {
				yield(Item{}, err)
				return
			}
			for _, item := range page.items(l.Reverse) {
				if !yield(item, nil) {
					return
				}
			}
		}
	}
}

// items returns the keys and the child prefixes of a page, in order.
func (a *nodeResponse) items(reverse bool) []Item {
	items := make([]Item, 0, a.itemCount())
	for _, listed := range a.Entries {
		items = append(items, listed.item())
	}
	for _, key := range a.Keys {
		items = append(items, Item{Key: string(key)})
	}
	for _, prefix := range a.Prefixes {
		items = append(items, Item{Key: string(prefix), IsPrefix: true})
	}
	slices.SortFunc(items, func(x, y Item) int { return strings.Compare(x.Key, y.Key) })
	if reverse {
		slices.Reverse(items)
	}
	return items
}

func (a *nodeResponse) itemCount() int { return len(a.Entries) + len(a.Keys) + len(a.Prefixes) }
