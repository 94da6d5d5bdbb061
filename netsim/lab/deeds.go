package lab

import (
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// activityLog are what nodes tell of themselves (netsim.Outbox.Tell), each with what it led to: what a node
// does until the next request, or its end, is one.
type activityLog struct {
	all  []activity
	last map[netsim.NodeID]int // the index of the one that goes on
}

type activity struct {
	at    netsim.Time
	node  netsim.NodeID
	steps []string
}

// observe takes what is told, and notices where something else begins. The first nodes are no clients.
func (d *activityLog) observe(o *netsim.Observation, nodes int) {
	switch o.Kind {
	case netsim.Started, netsim.Crashed:
		delete(d.last, o.Node)
	case netsim.Arrived:
		if int(o.Peer) >= nodes {
			delete(d.last, o.Node)
		}
	case netsim.Told:
		i, goesOn := d.last[o.Node]
		if !goesOn {
			if d.last == nil {
				d.last = map[netsim.NodeID]int{}
			}
			i = len(d.all)
			d.last[o.Node] = i
			d.all = append(d.all, activity{at: o.At, node: o.Node})
		}
		text, ends := strings.CutSuffix(o.Text(), "\n")
		if d.all[i].steps = append(d.all[i].steps, text); ends {
			delete(d.last, o.Node)
		}
	default:
	}
}

// sentences tells the latest ones.
func (d *activityLog) sentences(names []string, latest int) (told []Sentence) {
	const first, last = 3, 6 // of the steps of a long one
	for _, one := range d.all[max(0, len(d.all)-latest):] {
		steps := one.steps
		if len(steps) > first+last {
			steps = append(append(append([]string(nil), steps[:first]...), "…"), steps[len(steps)-last:]...)
		}
		told = append(told, Sentence{At: one.at, Text: names[one.node] + ": " + strings.Join(steps, " → ")})
	}
	return told
}
