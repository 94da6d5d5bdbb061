package netsim

import "fmt"

// DescribePendingEvents describes the pending events in the order in which Step would run them: messages in flight,
// timers, syncs and ends of faults. Beginnings of faults are omitted. Each line starts with the time at which the event
// is due.
func (w *World[M]) DescribePendingEvents() (all []string) {
	for _, c := range w.appendChoices(nil) {
		text := w.describeEventSafely(c.slot)
		if c.Kind == Delivers {
			text = fmt.Sprintf("%s receives %s from %s", w.config.Names[w.events[c.slot].node], w.describe(w.events[c.slot].message), w.config.Names[c.From])
		}
		all = append(all, fmt.Sprintf("%d.%06d s  %s", c.Due/Second, c.Due%Second/Microsecond, text))
	}
	return all
}

// DescribeHeldMessages returns a description of each outgoing message of a node that is held back until a disk sync
// completes.
func (w *World[M]) DescribeHeldMessages(id NodeID) (all []string) {
	for i := range w.nodes[id].held {
		h := &w.nodes[id].held[i]
		all = append(all, fmt.Sprintf("to %s, once record %d is durable: %s", w.config.Names[h.What.to], h.After, w.describe(h.What.message)))
	}
	return all
}
