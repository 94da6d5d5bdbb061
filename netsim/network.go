package netsim

import "math/bits"

// link is the state of the network connection from one node to another, in one direction.
type link struct {
	key Seed
	// These rows of key are drawn from for most messages.
	jitter, loss, duplication row
	// base is the minimum latency of this link, chosen once per seed.
	base Time
	// count is the number of messages sent so far, which is also the index of the next message.
	count uint64
	// last is the latest arrival time so far, excluding delays added by faults.
	last Time
	// bandwidth is in bytes per second, or zero for no limit. idleAt is the time at which all messages sent so far
	// have been transmitted.
	bandwidth uint64
	idleAt    Time
	// faults caches the indexes of the active faults that affect the link. The cache is valid until a fault begins or
	// ends, which is detected by comparing changes with World.changes.
	faults  []int32
	changes uint64
	// hasClasses is true if one of those faults applies to only one class of messages.
	hasClasses bool
}

// Each random decision about a link or one of its messages has its own key, so that the decisions are independent.
const (
	keyBaseLatency uint64 = iota
	keyJitter
	keyNetworkLoss
	keyNetworkDuplicate
	keyFaultLoss
	keyFaultDuplicate
	keyReorderDelay
	keyDuplicateDelay
	keyEcho
	keyEchoDelay
	keyLag
	keyLagDelay
)

// lagMagnitudes is the number of powers of two over which the delays of a Lag fault are spread.
const lagMagnitudes = 7

func (w *World[M]) linkBetween(from, to NodeID) *link {
	return &w.links[int(from)*len(w.nodes)+int(to)]
}

// faultsOnMessage returns the indexes of the active faults that apply to a message on a link. The result is valid until
// the next call.
func (w *World[M]) faultsOnMessage(l *link, from, to NodeID, m *M) []int32 {
	if l.changes != w.changes {
		l.changes = w.changes
		l.faults = l.faults[:0]
		l.hasClasses = false
		for _, i := range w.active[ofLinks] {
			if f := &w.faults[i]; f.affectsLink(w.hostOf(from), w.hostOf(to)) {
				l.faults = append(l.faults, i)
				l.hasClasses = l.hasClasses || f.Class != ""
			}
		}
	}
	if !l.hasClasses {
		return l.faults
	}
	class := w.classOf(m)
	w.classFaults = w.classFaults[:0]
	for _, i := range l.faults {
		if only := w.faults[i].Class; only == "" || only == class {
			w.classFaults = append(w.classFaults, i)
		}
	}
	return w.classFaults
}

func (w *World[M]) classOf(m *M) string {
	if w.config.Class == nil {
		return ""
	}
	return w.config.Class(*m)
}

// These constants are used instead of a fault's index when something else has dropped a message.
const (
	lostByNetwork   int32 = -1 // the background loss rate, Network.Loss
	lostByIntercept int32 = -2 // Config.Intercept
)

// isMessageLost reports whether a message is dropped on its link now, and returns the index of the responsible fault.
// The random decision depends only on the kind of loss and the message, so a second check on arrival gives the same
// result.
func (w *World[M]) isMessageLost(faults []int32, l *link, index uint64) (faultIndex int32, lost bool) {
	for _, i := range faults {
		fault := &w.faults[i]
		if fault.Kind != Loss && !fault.cuts {
			continue
		}
		if fault.Kind == Loss && !fault.Chance.Hits(l.key.At(keyFaultLoss, index)) {
			continue
		}
		fault.touched++
		return i, true
	}
	if w.config.Network.Loss.Num > 0 && !w.healed && w.config.Network.Loss.Hits(l.loss.at(index)) {
		return lostByNetwork, true
	}
	return 0, false
}

// linkEffects is the combined effect of link faults on one message, such as delay and duplication but not loss. It
// covers only the faults that began since the message was last checked.
type linkEffects struct {
	extra Time
	twice bool
	echo  Time // delay until redelivery; zero means none
}

// newLinkEffects returns the delay and duplication that a message gets from the faults on its link. It skips the faults
// whose runningFault.number is at most seen, because they were already applied to the message.
func (w *World[M]) newLinkEffects(faults []int32, l *link, index, seen uint64) linkEffects {
	var f linkEffects
	for _, i := range faults {
		fault := &w.faults[i]
		if fault.number <= seen {
			continue
		}
		switch fault.Kind {
		case Duplicate:
			if !fault.Chance.Hits(l.key.At(keyFaultDuplicate, index)) {
				continue
			}
			f.twice = true
		case Echo:
			if !fault.Chance.Hits(l.key.At(keyEcho, index)) {
				continue
			}
			f.echo = max(1, Range{0, fault.Amount}.pick(l.key.At(keyEchoDelay, index)))
		case Lag:
			if !fault.Chance.Hits(l.key.At(keyLag, index)) {
				continue
			}
			draw := l.key.At(keyLagDelay, index)
			f.extra += Range{0, fault.Amount >> (draw % lagMagnitudes)}.pick(draw)
		case Reorder:
			f.extra += Range{0, fault.Amount}.pick(l.key.At(keyReorderDelay, index))
		case Delay:
			f.extra += fault.Amount
		default:
			continue
		}
		fault.touched++
	}
	return f
}

// transmit puts a message on its link. Messages from a node to itself have link latency but are not affected by
// faults.
func (w *World[M]) transmit(from, to NodeID, m *M, sum uint64) {
	l := w.linkBetween(from, to)
	index := l.count
	l.count++
	if w.observer != nil {
		w.observeSend(from, to, *m)
	}
	if w.awaitingSend.isArmed(w.now) {
		w.fireTriggers(&w.awaitingSend, w.classOf(m), from)
	}
	var verdict Interception
	if w.config.Intercept != nil {
		verdict = w.config.Intercept(Envelope[M]{At: w.now, From: from, To: to, Message: *m})
	}
	if verdict.Drop {
		w.traceLostMessage(from, to, m, lostByIntercept)
		return
	}
	var f linkEffects
	if from != to {
		faults := w.faultsOnMessage(l, from, to, m)
		if by, lost := w.isMessageLost(faults, l, index); lost {
			w.traceLostMessage(from, to, m, by)
			return
		}
		if len(faults) > 0 {
			f = w.newLinkEffects(faults, l, index, 0)
		}
		network := &w.config.Network
		if network.Duplicate.Num > 0 && !w.healed && network.Duplicate.Hits(l.duplication.at(index)) {
			f.twice = true
		}
	}
	at := w.now + l.base
	if l.bandwidth > 0 {
		at = w.departureTime(l, *m) + l.base
	}
	if jitter := w.config.Network.Jitter; jitter > 0 {
		at += Range{0, jitter}.pick(l.jitter.at(index))
	}
	if !w.config.Network.Reorder {
		at = max(at, l.last)
		l.last = at
	}
	// Add fault delays last, so that later messages can overtake this one.
	at += f.extra + min(max(verdict.Delay, 0), w.config.End)
	w.queueDelivery(from, to, m, index, sum, at)
	if f.twice {
		w.deliverDuplicate(from, to, *m, l, index, sum, at)
	}
	if f.echo > 0 {
		w.deliverAgain(from, to, *m, index, sum, at+f.echo)
	}
}

// departureTime queues m behind the earlier messages on a link with limited bandwidth, and returns the time at which
// its last byte is sent.
func (w *World[M]) departureTime(l *link, m M) Time {
	size := uint64(len(w.config.Encode(nil, m)))
	high, low := bits.Mul64(size, uint64(Second))
	takes, _ := bits.Div64(high%l.bandwidth, low, l.bandwidth)
	l.idleAt = max(l.idleAt, w.now) + Time(takes)
	return l.idleAt
}

// deliverDuplicate delivers a message a second time: usually soon after the first, but sometimes much later, when the
// receiver may have forgotten the original.
func (w *World[M]) deliverDuplicate(from, to NodeID, m M, l *link, index, sum uint64, after Time) {
	draw := l.key.At(keyDuplicateDelay, index)
	spread := l.base + w.config.Network.Jitter
	if draw&7 == 0 {
		spread *= 100
	}
	w.deliverAgain(from, to, m, index, sum, after+Range{0, spread}.pick(mixBits(draw)))
}

func (w *World[M]) deliverAgain(from, to NodeID, m M, index, sum uint64, at Time) {
	if w.config.Clone != nil {
		m = w.config.Clone(m)
	}
	w.queueDelivery(from, to, &m, index, sum, at)
}

// queueDelivery schedules the arrival of a message. It fills the event in place, because most events are deliveries.
func (w *World[M]) queueDelivery(from, to NodeID, m *M, index, sum uint64, at Time) {
	slot := w.takeSlot(eventDeliver)
	e := &w.events[slot]
	e.kind = eventDeliver
	e.arrived = false
	e.node = to
	e.from = from
	e.boot = 0
	e.slowed = 0
	e.seen = w.begun
	e.index = index
	e.sum = sum
	e.message = *m
	w.queue.push(at, slot)
}

// handleArrival delivers a message that has reached the end of its link, or that was requeued because its receiver was
// paused or slow.
func (w *World[M]) handleArrival(slot int32) dispatchResult {
	e := &w.events[slot]
	p := &w.nodes[e.node]
	if !e.arrived {
		if e.from != e.node && len(w.active[ofLinks]) > 0 {
			if met := w.applyLinkFaults(slot); met != handled {
				return met
			}
			e = &w.events[slot] // a duplicate may have reallocated the table
		}
		e.arrived = true
		e.boot = p.boot
	}
	if !p.isUpSinceBoot(e.boot) || p.exiting {
		w.countMessageLostToCrash(e.node)
		w.traceLostToCrash(slot)
		return dropped
	}
	if !w.admitOrRequeue(slot) {
		return requeued
	}
	now := w.readClockForNode(p)
	w.hashDelivery(e)
	if w.tracing {
		w.traceEvent(slot)
	}
	if w.config.Delivered != nil {
		w.config.Delivered(Envelope[M]{At: w.now, From: e.from, To: e.node, Message: e.message})
	}
	if w.awaitingReceipt.isArmed(w.now) {
		w.fireTriggers(&w.awaitingReceipt, w.classOf(&e.message), e.node)
		e = &w.events[slot] // a triggered fault may have reallocated the table
	}
	p.out.open = true
	p.node.Receive(now, e.from, e.message, &p.out)
	p.out.open = false
	w.startSync(p)
	return handled
}

// applyLinkFaults applies the active faults to a message at the end of its link. If the message was neither dropped nor
// delayed, so that it can be delivered now, the result is the constant "handled".
func (w *World[M]) applyLinkFaults(slot int32) dispatchResult {
	e := &w.events[slot]
	l := w.linkBetween(e.from, e.node)
	faults := w.faultsOnMessage(l, e.from, e.node, &e.message)
	if len(faults) == 0 {
		return handled
	}
	if by, lost := w.isMessageLost(faults, l, e.index); lost {
		w.traceLostMessage(e.from, e.node, &e.message, by)
		return dropped
	}
	f := w.newLinkEffects(faults, l, e.index, e.seen)
	e.seen = w.begun // from here on e is only read, because a duplicate may reallocate the table
	if f.twice {
		w.deliverDuplicate(e.from, e.node, e.message, l, e.index, e.sum, w.now+f.extra)
	}
	if f.echo > 0 {
		w.deliverAgain(e.from, e.node, e.message, e.index, e.sum, w.now+f.extra+f.echo)
	}
	at := w.now + f.extra
	for _, i := range faults {
		if fault := &w.faults[i]; fault.Kind == Clog {
			at = max(at, fault.until)
			fault.touched++
		}
	}
	if at == w.now {
		return handled
	}
	w.queue.push(at, slot)
	return requeued
}

// countMessageLostToCrash is called when a message is lost because its receiver is down. It counts the loss as an
// effect of the fault that crashed the receiver (FaultReport.Touched).
func (w *World[M]) countMessageLostToCrash(id NodeID) {
	for _, i := range w.active[ofProcesses] {
		if w.faults[i].Nodes.Has(w.hostOf(id)) {
			w.faults[i].touched++
			return
		}
	}
}
