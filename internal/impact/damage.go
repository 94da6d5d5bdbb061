// Package impact determines which nodes and links the faults of a simulated run have left intact. Liveness checks use
// it to decide which requests had to succeed.
package impact

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	// A fault that delays messages or syncs by at most harmlessDelay is within the range of the simulated hardware,
	// unless such faults add up to more than twice as much.
	harmlessDelay = 25 * netsim.Millisecond
	// EvidentSyncDelay is the least delay of syncs that a store is expected to notice.
	EvidentSyncDelay = 400 * netsim.Millisecond
)

// Damage describes what the faults of a run did to the servers during a period.
type Damage struct {
	// Surprising is true if the store may have relied on a damaged node or link, because a fault began during the
	// period or is hard to detect. A request can then be lost, and only a retry makes up for that.
	Surprising bool
	// RandomUntil is the end of the last such fault that loses messages at random. Until it is detected, it can defeat
	// any number of retries.
	RandomUntil netsim.Time

	periods [][2]netsim.Time // of the faults, by their start
	servers netsim.NodeSet
	nodes   netsim.NodeSet                  // that were damaged, or whose links to clients were
	links   [netsim.MaxNodes]netsim.NodeSet // by node: the peers with a damaged link to it or from it
}

// DamageDuring returns the damage to the first nodes of a run, which are its servers, between from and to.
func DamageDuring(reports []netsim.FaultReport, nodes int, from, to netsim.Time) *Damage {
	d := &Damage{servers: netsim.FirstNodes(nodes)}
	var delays netsim.Time
	for i := range reports {
		if f := &reports[i]; Overlaps(f, from, to) && isSmallDelay(&f.Effect) {
			delays += f.Effect.Amount
		}
	}
	for i := range reports {
		f := &reports[i]
		harmless := f.Effect.Kind == netsim.Duplicate || f.Effect.Kind == netsim.Echo || isSmallDelay(&f.Effect) && delays <= 2*harmlessDelay
		if Overlaps(f, from, to) && !harmless {
			d.add(&f.Effect)
			d.periods = append(d.periods, [2]netsim.Time{f.Began, f.Ended})
			surprising := f.Began > from || !isEvident(&f.Effect)
			if d.Surprising = d.Surprising || surprising; surprising && f.Effect.Kind == netsim.Loss {
				d.RandomUntil = max(d.RandomUntil, f.Ended)
			}
		}
	}
	slices.SortFunc(d.periods, func(a, b [2]netsim.Time) int { return cmp.Compare(a[0], b[0]) })
	return d
}

// Undetected returns for how much of the time between from and to some fault was younger than timeout. A failure
// detector with that timeout cannot tell such a fault from a delay.
func (d *Damage) Undetected(from, to, timeout netsim.Time) (total netsim.Time) {
	for _, p := range d.periods {
		if begin, end := max(from, p[0]), min(to, p[1], p[0]+timeout); begin < end {
			total, from = total+end-begin, end
		}
	}
	return total
}

// Overlaps reports whether a fault had an effect that may have lasted into a period.
func Overlaps(f *netsim.FaultReport, from, to netsim.Time) bool {
	ended := f.Ended + ClockError(f) // hybrid clocks stay ahead until the true time has caught up
	ended += MessageDelay(&f.Effect)
	return f.Touched > 0 && f.Began <= to && (ended >= from || f.Effect.Kind == netsim.Kill)
}

// MessageDelay returns how long after the end of a fault the messages that it delayed may still arrive.
func MessageDelay(f *netsim.Fault) netsim.Time {
	if f.Kind == netsim.Delay || f.Kind == netsim.Reorder || f.Kind == netsim.Lag {
		return f.Amount
	}
	return 0
}

func isSmallDelay(f *netsim.Fault) bool {
	return (f.Kind == netsim.Delay || f.Kind == netsim.Reorder || f.Kind == netsim.SlowSync) && f.Amount <= harmlessDelay
}

// isEvident reports whether a store can detect a fault soon after it has begun.
func isEvident(f *netsim.Fault) bool {
	if f.Class != "" { // the other messages pass, so the link may seem intact
		return false
	}
	switch f.Kind {
	case netsim.Partition, netsim.Bridge, netsim.Block, netsim.Isolate, netsim.Clog, netsim.Pause, netsim.Crash, netsim.Tear,
		netsim.Wipe, netsim.Kill, netsim.FillDisk, netsim.ShortMemory, netsim.FillMemory:
		return true
	case netsim.Loss:
		return 2*uint64(f.Chance.Num) >= uint64(f.Chance.Den)
	case netsim.SlowSync:
		return f.Amount >= EvidentSyncDelay
	default:
		return false
	}
}

func (d *Damage) add(f *netsim.Fault) {
	switch {
	case len(f.Groups) > 0:
		for i, group := range f.Groups {
			for _, other := range f.Groups[:i] {
				d.addLinks(group, other)
			}
		}
	case f.Peers != 0:
		d.addLinks(f.Nodes, f.Peers)
	case f.Nodes == 0 || f.Nodes&^d.servers != 0: // all links, or those of a client
		d.nodes = d.servers
	default:
		d.nodes |= f.Nodes
	}
}

func (d *Damage) addLinks(one, other netsim.NodeSet) {
	for _, ends := range [][2]netsim.NodeSet{{one, other}, {other, one}} {
		if ends[1]&^d.servers != 0 {
			d.nodes |= ends[0] & d.servers
		}
		for node := range netsim.NodeID(d.servers.Len()) {
			if ends[0].Has(node) {
				d.links[node] |= ends[1] & d.servers &^ netsim.Nodes(node)
			}
		}
	}
}

// None reports whether all servers and their links were intact.
func (d *Damage) None() bool { return d.nodes == 0 && d.links == [netsim.MaxNodes]netsim.NodeSet{} }

// Spares reports whether two servers and the links between them were intact.
func (d *Damage) Spares(a, b netsim.NodeID) bool {
	return !d.nodes.Has(a) && !d.nodes.Has(b) && !d.links[a].Has(b)
}

// Tolerable reports whether the damage can be charged to a set of nodes that tolerates accepts, so that all other
// servers were intact and pairwise connected. Either end of a damaged link may be charged. If tolerates rejects a set,
// it must reject its supersets too.
func (d *Damage) Tolerable(tolerates func(broken netsim.NodeSet) bool) bool {
	var search func(broken netsim.NodeSet) bool
	search = func(broken netsim.NodeSet) bool {
		if !tolerates(broken) {
			return false
		}
		for rest := d.servers &^ broken; rest != 0; rest &= rest - 1 {
			node := netsim.NodeID(bits.TrailingZeros64(uint64(rest)))
			if peers := d.links[node] &^ broken; peers != 0 {
				return search(broken|peers) || search(broken|netsim.Nodes(node))
			}
		}
		return true
	}
	return search(d.nodes)
}

// ClockError returns the most by which a fault has made a clock wrong.
func ClockError(f *netsim.FaultReport) netsim.Time {
	switch f.Effect.Kind {
	case netsim.Skew, netsim.Jump:
		return max(f.Effect.Amount, -f.Effect.Amount)
	case netsim.Freeze:
		return f.Ended - f.Began
	default:
		return 0
	}
}
