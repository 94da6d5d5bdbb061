package netsim

import (
	"fmt"
	"strconv"
)

// Trace lines look like "3.210s n1 -> n2 deliver ping 7": the virtual time in seconds, then the event. This file's
// code runs only with Config.Trace or Config.Observe, or after a violation.

func (w *World[M]) traceText(text string) {
	if w.config.Trace == nil {
		return
	}
	millis := uint64(w.now / Millisecond)
	seconds := strconv.FormatUint(millis/1000, 10)
	fraction := strconv.FormatUint(1000+millis%1000, 10)[1:]
	w.config.Trace(seconds + "." + fraction + "s " + text)
}

func (w *World[M]) traceEvent(slot int32) {
	if w.observer != nil {
		w.observeEvent(slot)
	}
	if w.config.Trace != nil { // the text can be expensive to build
		w.traceText(w.describeEvent(slot))
	}
}

// describeEvent returns a description of an event.
func (w *World[M]) describeEvent(slot int32) string {
	e := &w.events[slot]
	names := w.config.Names
	switch e.kind {
	case eventStart:
		return names[e.node] + " start, " + w.nodes[e.node].describeStart()
	case eventDeliver:
		return names[e.from] + " -> " + names[e.node] + " deliver " + w.describe(e.message)
	case eventWake:
		return names[e.node] + " wake"
	case eventWrite:
		return names[e.node] + " writes"
	case eventSync, eventSynced:
		return fmt.Sprintf("%s synced %d", names[e.node], e.index)
	case eventStop:
		return names[e.node] + " receives a shutdown request"
	case eventBegin:
		return "begins: " + w.faultText(&w.faults[e.index])
	case eventEnd:
		return "ends: " + w.faultText(&w.faults[e.index])
	default:
		return "all faults end"
	}
}

// describeStart describes a process that has just started, as in "boot 0".
func (p *process[M]) describeStart() string {
	text := fmt.Sprint("boot ", int64(p.boot)-1)
	if p.clock.rate == 0 {
		return text
	}
	drift := (p.clock.rate - trueRate) / Microsecond * Microsecond
	return fmt.Sprintf("%s; its monotonic clock shows %v and is off by %v per second", text, p.clock.origin/Millisecond*Millisecond, drift)
}

// faultText formats a fault that has begun, with its actual nodes and the coverage probe that triggered it, if any.
func (w *World[M]) faultText(f *runningFault) string {
	text := f.format(w.config.Names)
	if f.triggerNode != NoNode {
		text += " (" + w.config.Names[f.triggerNode] + " reached " + f.probe + ")"
	}
	return text
}

func (w *World[M]) describe(m M) string {
	if w.config.Describe == nil {
		return fmt.Sprintf("%T", m)
	}
	return w.config.Describe(m)
}

// traceLostMessage traces a dropped message. by is the index of a fault, lostByNetwork or lostByIntercept.
func (w *World[M]) traceLostMessage(from, to NodeID, m *M, by int32) {
	if !w.tracing {
		return
	}
	fault := int(by)
	why := "by a fault"
	switch by {
	case lostByNetwork:
		fault = NoFault
		why = "by the network"
	case lostByIntercept:
		fault = NoFault
		why = "by the monitor"
	}
	if w.observer != nil {
		w.observeLostMessage(from, to, *m, fault, why)
	}
	if w.config.Trace == nil {
		return
	}
	if fault != NoFault {
		why = w.faultText(&w.faults[fault])
	}
	w.traceText(w.config.Names[from] + " -> " + w.config.Names[to] + " lost " + w.describe(*m) + " (" + why + ")")
}

func (w *World[M]) traceLostToCrash(slot int32) {
	if !w.tracing {
		return
	}
	e := &w.events[slot]
	if w.observer != nil {
		w.observeLostMessage(e.from, e.node, e.message, w.faultKeepingNodeDown(e.node), "the receiver is down")
	}
	if w.config.Trace != nil {
		w.traceText(w.config.Names[e.from] + " -> " + w.config.Names[e.node] + " lost " + w.describe(e.message) + " (the receiver is down)")
	}
}
