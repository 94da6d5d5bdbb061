package workload

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// ListedKeys returns the keys in the range of a List or Watch, in its order.
func (r *Request) ListedKeys() []string {
	keys := slices.DeleteFunc(Keys(), func(key string) bool {
		return !strings.HasPrefix(key, r.Prefix) || oracle.EntryOf(key, r.Delimiter) <= r.After || r.End != "" && key >= r.End
	})
	if r.Reversed {
		slices.Reverse(keys)
	}
	return keys
}

// query returns the query for a listing, watch or snapshot.
func (r *Request) query() page.Query {
	return page.Query{
		Prefix:    r.Prefix,
		Delimiter: r.Delimiter,
		After:     r.After,
		End:       r.End,
		Reverse:   r.Reversed,
		Limit:     cmp.Or(r.Limit, len(Keys())),
		Values:    true,
	}
}

// decodePage fills in the results of a call that has read several keys. It drops the keys of the next page.
func decodePage(r *shell.Response, request *shell.Request, call *oracle.Call) {
	call.Torn = r.Torn
	call.Barrier = r.Barrier || request.Quorum
	var entries []oracle.Result
	for _, e := range r.Entries {
		entries = append(entries, oracle.Result{Key: string(e.Key), Value: string(e.Value), Revision: uint64(e.Clock)})
	}
	if q := &request.Query; r.More && q.Limit < len(Keys()) && q.Keys == nil {
		call.EndPageAt(r.End, q.Reverse)
	}
	call.SetPage(entries)
	for _, e := range r.Deletions {
		if i := slices.Index(call.Keys, string(e.Key)); i >= 0 && !call.Results[i].Existed {
			call.Results[i].Revision = uint64(e.Clock)
		}
	}
}

// drawRange gives a listing random bounds, a limit and an order.
func (g *generator) drawRange(r *Request) {
	r.After, r.End = pick(g, "", "", "l0", "n", "n0"), pick(g, "", "", "n2", "s", "s1")
	r.Limit, r.Reversed = pick(g, 0, 0, 1, 2, 3), g.Below(2) == 0
}
