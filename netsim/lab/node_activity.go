package lab

import (
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// activityLog collects the texts in which nodes describe what they are doing (netsim.Outbox.ReportActivity), and groups
// them into activities, each of which becomes one entry of a failure trace. An activity lasts until the node receives
// the next client request, or its process ends.
type activityLog struct {
	all  []activity
	last map[netsim.NodeID]int // index of each node's open activity
}

type activity struct {
	at    netsim.Time
	node  netsim.NodeID
	steps []string
}

// observe adds a text from Outbox.ReportActivity to its node's current activity, or ends that activity when the node
// starts, crashes or receives a client request. Every node with an ID >= nodes is a client.
func (d *activityLog) observe(o *netsim.Observation, nodes int) {
	switch o.Kind {
	case netsim.Started, netsim.Crashed:
		delete(d.last, o.Node)
	case netsim.Arrived:
		if int(o.Peer) >= nodes {
			delete(d.last, o.Node)
		}
	case netsim.Told:
		i, open := d.last[o.Node]
		if !open {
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

// traceEntries returns the last count activities as entries of a failure trace.
func (d *activityLog) traceEntries(names []string, count int) (entries []TraceEntry) {
	const first, last = 3, 6 // steps kept of a long activity
	for _, one := range d.all[max(0, len(d.all)-count):] {
		steps := one.steps
		if len(steps) > first+last {
			steps = append(append(append([]string(nil), steps[:first]...), "…"), steps[len(steps)-last:]...)
		}
		entries = append(entries, TraceEntry{At: one.at, Text: names[one.node] + ": " + strings.Join(steps, " → ")})
	}
	return entries
}
