package kvsim

import (
	"fmt"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Crowded has many keys in few slots, while shards split and merge: copies and pages go through a slot in many parts. Clients write
// the same keys for seconds, for hours and for good, and want more replicas to have some of that.
func Crowded() Scenario {
	s := collecting(changing(), "crowded")
	s.Workload.Names = crowdedKeys()
	s.Workload.Keys = len(s.Workload.Names)
	s.Workload.Puts = netsim.Ratio{Num: 40, Den: 100}
	s.Workload.Hot = netsim.Ratio{Num: 1, Den: 5}
	s.Workload.Confirmed = netsim.Ratio{Num: 1, Den: 3}
	s.Workload.Expiring, s.Workload.Lasting = netsim.Ratio{Num: 2, Den: 3}, netsim.Ratio{Num: 1, Den: 2}
	s.Workload.Listing = netsim.Ratio{Num: 1, Den: 5}
	s.MaxEvents = 300_000
	s.Promises = []string{
		string(core.ProbeCollected), string(core.ProbeExpired), string(core.ProbeConfirming), string(core.ProbeUnconfirmed),
		ProbeReshardSwitched, ProbeNextPage,
	}
	return s
}

// crowdedKeys are the keys of two slots, which belong to two shards.
func crowdedKeys() (names []string) {
	for _, number := range []int{
		1, 0, 28, 585, 2167, 2222, 2283, 3053, 3318, 3356, 3360, 3766, 5310, 6995, 41, 3196, 3631, 4174, 4394, 8760,
	} {
		names = append(names, "k"+strconv.Itoa(number))
	}
	return names
}

// saysWhenItExpires: an answer about a value says when that expires, whatever the key had before.
func saysWhenItExpires(r *run, o *observation) error {
	w, status := r.shadow.lookup(o.response.Dot), o.response.Status
	if w == nil || status != wire.StatusFound && status != wire.StatusCreated && status != wire.StatusReplaced {
		return nil
	}
	if want := r.expires(w); o.response.Expires != want {
		return fmt.Errorf("the answer to %s says that %s expires at %s, and it does at %s", r.plan[o.number].name(), w.key, o.response.Expires, want)
	}
	return nil
}
