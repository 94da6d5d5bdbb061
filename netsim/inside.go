package netsim

import "fmt"

// Upcoming says in words what is to happen, in the order in which Step would take it, but for faults that begin:
// messages under way, timers, disks at work, faults that end. In front stands when it is due.
func (w *World[M]) Upcoming() (all []string) {
	for _, c := range w.appendChoices(nil) {
		text := w.describeSafely(c.slot)
		if c.Kind == Delivers {
			text = fmt.Sprintf("%s gets %s from %s", w.config.Names[w.events[c.slot].node], w.describe(w.events[c.slot].message), w.config.Names[c.From])
		}
		all = append(all, fmt.Sprintf("%d.%06d s  %s", c.Due/Second, c.Due%Second/Microsecond, text))
	}
	return all
}

// Held lists the messages of a node that wait for its disk before they leave.
func (w *World[M]) Held(id NodeID) (all []string) {
	for i := range w.nodes[id].held {
		h := &w.nodes[id].held[i]
		all = append(all, fmt.Sprintf("to %s, once record %d is durable: %s", w.config.Names[h.What.to], h.After, w.describe(h.What.message)))
	}
	return all
}
