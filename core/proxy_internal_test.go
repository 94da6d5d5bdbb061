package core

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestRouteVisitsNoAddressTwice(t *testing.T) {
	founders := []view.InitialMember{{Address: "a", Life: 1}, {Address: "b", Life: 2}, {Address: "c", Life: 3}}
	c := view.InitialConfiguration(view.BootstrapProposal{MinRelease: release.V070, ShardCount: 1, Founders: founders})
	c, _ = c.Apply(c.Index+1, view.Proxy{Address: "b", Life: 9, After: 2})
	for _, test := range []struct {
		from, to view.IncarnationID
		via      []view.IncarnationID
		repeats  bool
	}{
		{from: 1, to: 3, via: []view.IncarnationID{9}},
		{from: 1, to: 9, via: []view.IncarnationID{3}},
		{from: 1, to: 2, via: []view.IncarnationID{9}, repeats: true},
		{from: 9, to: 3, via: []view.IncarnationID{2}, repeats: true},
		{from: 1, to: 3, via: []view.IncarnationID{2, 9}, repeats: true},
	} {
		pl := placement{configuration: c, self: c.MemberOf(test.from)}
		if got := pl.repeatsAddress(&wire.Route{Via: test.via}, c.MemberOf(test.to)); got != test.repeats {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
