package storm

import "github.com/sequitur-kv/sequitur/netsim"

// lasting applies a link fault to all links between the targets, for the whole storm.
func (s Storm) lasting(f netsim.Fault) netsim.Fault {
	f.Nodes = s.Targets
	f.Peers = s.Targets
	f.At, f.For = s.Begin, s.End-s.Begin
	return f
}

func oneIn(n uint64) netsim.Ratio { return netsim.Ratio{Num: 1, Den: uint32(n)} }

func (s Storm) reordering(draw *netsim.Stream) netsim.Schedule {
	return netsim.Schedule{s.lasting(netsim.Fault{Kind: netsim.Reorder, Amount: Spread(draw, 4*milli, 6)})}
}

func (s Storm) loss(draw *netsim.Stream) netsim.Schedule {
	return netsim.Schedule{s.lasting(netsim.Fault{Kind: netsim.Loss, Chance: oneIn(3 + draw.Below(8))})}
}

func (s Storm) duplicates(*netsim.Stream) netsim.Schedule {
	return netsim.Schedule{s.lasting(netsim.Fault{Kind: netsim.Duplicate, Chance: oneIn(2)})}
}

func (s Storm) lateCopies(draw *netsim.Stream) netsim.Schedule {
	return netsim.Schedule{s.lasting(netsim.Fault{Kind: netsim.Echo, Chance: oneIn(2), Amount: Spread(draw, 50*milli, 6)})}
}

func (s Storm) slowDisks(draw *netsim.Stream) netsim.Schedule {
	return netsim.Schedule{{Kind: netsim.SlowSync, Nodes: s.Targets, At: s.Begin, For: s.End - s.Begin, Amount: Spread(draw, 4*milli, 5)}}
}

// laggingClasses delays, loses or repeats single messages of a few classes. The other messages pass, so the nodes keep
// trusting each other.
func (s Storm) laggingClasses(draw *netsim.Stream) (schedule netsim.Schedule) {
	for _, class := range pickByName(draw, s.Classes, 1+draw.Below(3), func(class string) string { return class }) {
		f := s.lasting(netsim.Fault{Kind: pick(draw, netsim.Lag, netsim.Lag, netsim.Lag, netsim.Loss, netsim.Echo), Class: class})
		f.Chance = pick(draw, oneIn(8), oneIn(4), oneIn(2), netsim.Ratio{Num: 3, Den: 4})
		if f.Kind != netsim.Loss {
			f.Amount = Spread(draw, 50*milli, 6)
		}
		schedule = append(schedule, f)
	}
	return schedule
}

// asynchrony delays many messages by widely different times, so that they can arrive in almost any order.
func (s Storm) asynchrony(draw *netsim.Stream) netsim.Schedule {
	f := netsim.Fault{Kind: netsim.Lag, Amount: Spread(draw, 50*milli, 7)}
	f.Chance = pick(draw, oneIn(4), oneIn(2), netsim.Ratio{Num: 3, Den: 4}, oneIn(1))
	return netsim.Schedule{s.lasting(f)}
}

// brokenLink separates two nodes that all others can still reach. If one of them leads, the other keeps deposing it.
func (s Storm) brokenLink(draw *netsim.Stream) netsim.Schedule {
	f := s.lasting(netsim.Fault{Kind: netsim.Isolate})
	f.Nodes = PickNode(draw, s.Targets)
	f.Peers = PickNode(draw, s.Targets&^f.Nodes)
	return netsim.Schedule{f}
}
