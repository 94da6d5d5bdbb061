package lab

import (
	"context"
	"sync"

	"github.com/sequitur-kv/sequitur/netsim"
)

// The limits of SearchNearby.
const (
	maxNearbyRuns   = 4000
	maxNearbyEvents = 6_000_000
)

// maxVariantSeed keeps the seeds of varied cases short.
const maxVariantSeed = 1_000_000_000

// SearchNearby looks for a run that resembles the capsule's and violates the rule that it expects. A capsule depends on
// exact timing, so after a change of the system it may pass although its bug is still there. The search tries the same
// faults and requests with other random choices and slightly different times.
//
// It returns the first such run, or nil, and the number of runs that it has tried. That takes about two seconds of
// processor time. The result does not depend on the number of workers, unless ctx ends the search.
func SearchNearby(ctx context.Context, c *Capsule, workers int) (found *Capsule, runs int) {
	runners := make([]Runner, max(1, workers))
	for i := range runners {
		runners[i] = c.System.Runner()
	}
	cases := make([]Case, len(runners))
	results := make([]Result, len(runners))
	for events := uint64(0); ctx.Err() == nil; {
		var group sync.WaitGroup
		for i, runner := range runners {
			group.Go(func() {
				cases[i] = c.nearbyCase(uint64(runs + i))
				results[i] = replayFor(c.Rule, runner, &cases[i])
			})
		}
		group.Wait()
		for i := range results {
			runs++
			events += results[i].Events
			if results[i].Failure.Rule() == c.Rule && results[i].Verdict == Violated {
				found = &Capsule{System: c.System, Case: cases[i]}
				result := runners[0].Replay(&found.Case, Options{})
				found.Expect(&result)
				return found, runs
			}
			if runs == maxNearbyRuns || events >= maxNearbyEvents || results[i].Failure.Rule() == blockedRule {
				return nil, runs
			}
		}
	}
	return nil, runs
}

// leeway limits the variants of a case to the system's fault model.
type leeway struct {
	begins netsim.Time // nothing may move to before this time
	// targets are the nodes that must survive faults of any number and length. It is empty if the system may assume
	// limits. Faults must then keep their number, their lengths and their distances.
	targets netsim.NodeSet
}

func leewayOf(s System) leeway {
	if plan, ok := s.(interface{ leeway() leeway }); ok {
		return plan.leeway()
	}
	return leeway{begins: maxCapsuleEnd}
}

// move returns the time t plus by, within the limits.
func (l leeway) move(t, by, latest netsim.Time) netsim.Time {
	return min(max(t+by, min(t, l.begins)), max(t, latest))
}

// nearbyCase returns the variant of the capsule's case that has the given number.
func (c *Capsule) nearbyCase(number uint64) Case {
	draw := netsim.Seed(c.Seed).Stream("nearby", number)
	variant := c.clone()
	room := leewayOf(c.System)
	variant.vary(&draw, room)
	if room.targets == 0 || number%2 == 0 {
		return variant
	}
	variant.widenFaults(&draw, room)
	if number%8 == 7 { // shrinking has left the bug only one chance to show, so give it many
		full := c.System.Draw(variant.Seed)
		full.Faults = variant.repeatFaults(&draw, full.ChaosEnd)
		return full
	}
	return variant
}

// vary gives a case another seed, and mostly also moves some of its operations a little. If there is room, it
// does the same to the faults, and lengthens some.
func (c *Case) vary(draw *netsim.Stream, room leeway) {
	const ms = netsim.Millisecond
	movesFaults := room.targets != 0
	c.Seed = draw.Below(maxVariantSeed)
	c.Branches = nil
	if draw.Below(4) == 0 {
		return
	}
	upTo := func(most netsim.Time) netsim.Time { return draw.Between(0, most/ms) * ms }
	most := ms << draw.Below(9)
	share := 1 + draw.Below(4)
	later := netsim.Time(0)
	if draw.Below(3) == 0 { // the system may take longer to start
		later = upTo(500 * ms)
	}
	shift := func() netsim.Time {
		if draw.Below(share) == 0 {
			return later + upTo(2*most) - most
		}
		return later
	}
	for i := range c.Operations {
		o := &c.Operations[i]
		o.At = room.move(o.At, shift(), c.Settled)
	}
	for i := range c.Faults {
		f := &c.Faults[i]
		at := startOf(f)
		switch {
		case *at == 0:
		case movesFaults:
			*at = room.move(*at, shift(), c.ChaosEnd)
		default:
			*at = room.move(*at, later, c.ChaosEnd)
		}
		if movesFaults && draw.Below(share) == 0 {
			f.For += min(upTo(most), f.For)
		}
	}
}

// widenFaults undoes some of the work of Shrink: it makes faults longer, and those that hit only some messages apply
// to all links between the targets.
func (c *Case) widenFaults(draw *netsim.Stream, room leeway) {
	for i := range c.Faults {
		f := &c.Faults[i]
		isWeather := f.Kind == netsim.Reorder || f.Chance.Num > 0 && f.Peers != 0
		if isWeather && f.When.Probe == "" && draw.Below(4) > 0 {
			f.Nodes = room.targets
			f.Peers = room.targets
			f.At = room.move(f.At, -f.At/2, c.ChaosEnd)
			f.For = c.ChaosEnd
			f.Amount = max(f.Amount, min(f.Amount<<draw.Below(3), c.longestDelay()))
		} else if draw.Below(2) == 0 {
			f.For = min(f.For<<draw.Below(4), c.ChaosEnd)
		}
	}
}

// repeatFaults returns the faults of a case, repeated again and again until end.
func (c *Case) repeatFaults(draw *netsim.Stream, end netsim.Time) (repeated netsim.Schedule) {
	period := netsim.Second / 4
	for i := range c.Faults {
		if f := &c.Faults[i]; f.For < c.ChaosEnd {
			period = max(period, *startOf(f)+f.For)
		}
	}
	for _, f := range c.Faults {
		if f.For >= c.ChaosEnd {
			f.For = end
			repeated = append(repeated, f)
		}
	}
	for offset := netsim.Time(0); offset < end; offset += draw.Between(period, 2*period) {
		for _, f := range c.Faults {
			*startOf(&f) += offset
			if f.For < c.ChaosEnd && *startOf(&f) < end {
				repeated = append(repeated, f)
			}
		}
	}
	return repeated
}

// startOf returns the time at which a fault begins, or from which its trigger counts.
func startOf(f *netsim.Fault) *netsim.Time {
	if f.When.Probe != "" {
		return &f.When.Since
	}
	return &f.At
}
