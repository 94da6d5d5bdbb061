package netsim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Trigger makes a fault begin when a node reports a probe (Outbox.Probe) instead of at a fixed time. The zero value
// means no trigger.
type Trigger struct {
	// Probe is the name of the probe: a letter followed by letters, digits, '-', '_', ':' and '.'.
	Probe string
	// By restricts the trigger to probe hits on these nodes. Empty means any node.
	By NodeSet
	// Skip is the number of matching probe hits to ignore before the fault is triggered.
	Skip uint32
	// After is the delay between the probe hit and the start of the fault. With zero, the fault begins as the next
	// event.
	After Time
	// Since is the time before which probe hits are neither counted nor start the fault.
	Since Time
}

// A Trigger can wait for a message instead of a probe. Its Probe is then one of these prefixes, followed by a class of
// messages (see Config.Class), as in "message.sent:vote".
const (
	PointSent     = "message.sent:"     // the message has left its sender, which is the node that triggers the fault
	PointReceived = "message.received:" // its receiver has handled it
)

// MetNode is a placeholder for Fault.Via. It makes the node that triggered a Bridge fault the one that connects the two
// groups.
const MetNode NodeID = -2

// hasTrigger reports whether the fault has a trigger.
func (f *Fault) hasTrigger() bool { return f.When != Trigger{} }

func (t *Trigger) validate(world NodeSet) error {
	switch {
	case !isValidProbeName(t.Probe):
		return fmt.Errorf("invalid probe name %q: use a letter, then letters, digits, '-', '_', ':' and '.'", t.Probe)
	case !t.By.isValidIn(world, false):
		return errors.New("the fault's trigger names a node that does not exist")
	case t.After < 0:
		return errors.New("the delay after a trigger must not be negative")
	case t.Since < 0:
		return fmt.Errorf("the time from which a trigger counts must not be negative, got %v", t.Since)
	}
	return nil
}

func isValidProbeName(name string) bool {
	if name == "" {
		return false
	}
	for i, c := range name {
		letter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		if !letter && (i == 0 || (c < '0' || c > '9') && !strings.ContainsRune("-_:.", c)) {
			return false
		}
	}
	return true
}

// format returns text like "when 3rd stream.gap at n1,n2 then after 50ms".
func (t *Trigger) format(names []string) string {
	text := "when "
	if t.Skip > 0 {
		text += ordinal(uint64(t.Skip)+1) + " "
	}
	text += t.Probe
	if t.By != 0 {
		text += " at " + t.By.format(names)
	}
	if t.Since != 0 {
		text += " since " + t.Since.String()
	}
	text += " then"
	if t.After != 0 {
		text += " after " + t.After.String()
	}
	return text
}

// ordinal returns "1st", "2nd", "3rd", "11th" and so on.
func ordinal(n uint64) string {
	suffix := "th"
	if tens := n / 10 % 10; tens != 1 {
		switch n % 10 {
		case 1:
			suffix = "st"
		case 2:
			suffix = "nd"
		case 3:
			suffix = "rd"
		}
	}
	return strconv.FormatUint(n, 10) + suffix
}

// parseTrigger parses the output of Trigger.format, after the word "when".
func (p *lineParser) parseTrigger() (t Trigger) {
	word := p.nextWord()
	if digits := strings.TrimRight(word, "stndrh"); digits != "" && '0' <= word[0] && word[0] <= '9' {
		n, err := strconv.ParseUint(digits, 10, 32)
		if err != nil || n == 0 || word != ordinal(n) {
			p.fail(fmt.Errorf("invalid probe occurrence %q: expected an ordinal number such as 3rd", word))
			return t
		}
		t.Skip = uint32(n - 1)
		word = p.nextWord()
	}
	t.Probe = word
	if p.accept("at") {
		t.By = p.parseNodesWithExclusions()
	}
	if p.accept("since") {
		t.Since = p.parseTime()
	}
	p.expect("then")
	if p.accept("after") {
		t.After = p.parseTime()
	}
	return t
}

// resolveTrigger converts a triggered fault to a timed fault with concrete nodes, given the node that reported the
// probe. It returns false if no nodes are left for the fault to affect.
func (f *Fault) resolveTrigger(id NodeID, begins Time) (Fault, bool) {
	e := *f
	e.When, e.At = Trigger{}, begins
	e.Nodes, e.Peers = f.Nodes.resolvePlaceholders(id), f.Peers.resolvePlaceholders(id)
	if f.Kind.info().target != onGroups {
		return e, (e.Nodes != 0 || f.Nodes == 0) && (e.Peers != 0 || f.Peers == 0)
	}
	if f.Via == MetNode {
		e.Via = id
	}
	taken := NodeSet(0) // removed from the groups without Met
	for _, group := range f.Groups {
		if group&Met != 0 {
			taken = Nodes(id)
		}
	}
	e.Groups = nil
	for _, group := range f.Groups {
		known := group.resolvePlaceholders(id)
		if group&Met == 0 {
			known &^= taken
		}
		if f.Kind == Bridge {
			known &^= Nodes(e.Via)
		}
		if known != 0 {
			e.Groups = append(e.Groups, known)
		}
	}
	return e, len(e.Groups) >= 2
}

// waitList holds the faults whose triggers have not fired yet, in the order of Trigger.Since.
type waitList []waitingFault

type waitingFault struct {
	index int32  // in World.faults
	name  string // of the probe, or of the class of messages
	since Time
}

// isArmed reports whether a trigger in the list counts hits at the given time.
func (l waitList) isArmed(now Time) bool { return len(l) > 0 && l[0].since <= now }

// awaitTrigger adds the fault with the given index to the list for its kind of trigger.
func (w *World[M]) awaitTrigger(index int32) {
	when := &w.faults[index].When
	list := &w.awaitingProbe
	name := when.Probe
	if class, ok := strings.CutPrefix(when.Probe, PointSent); ok {
		list = &w.awaitingSend
		name = class
	} else if class, ok := strings.CutPrefix(when.Probe, PointReceived); ok {
		list = &w.awaitingReceipt
		name = class
	}
	at := len(*list)
	for at > 0 && (*list)[at-1].since > when.Since {
		at--
	}
	*list = slices.Insert(*list, at, waitingFault{index: index, name: name, since: when.Since})
}

// fireTriggers starts the faults of a list whose triggers match a probe or a message of a node, and reports whether
// there were any.
func (w *World[M]) fireTriggers(list *waitList, name string, id NodeID) (fired bool) {
	id = w.hostOf(id)
	if id == NoNode {
		return false
	}
	for i := 0; (*list)[i:].isArmed(w.now); i++ {
		waiting := (*list)[i]
		f := &w.faults[waiting.index]
		if waiting.name != name || f.When.By != 0 && !f.When.By.Has(id) {
			continue
		}
		if f.skipped < f.When.Skip {
			f.skipped++
			continue
		}
		w.queueTriggeredFault(waiting.index, id)
		*list = slices.Delete(*list, i, i+1)
		i--
		fired = true
	}
	return fired
}

// queueTriggeredFault queues the beginning and end of a fault whose trigger has fired, ahead of other events at the
// same times. A fault that would begin at or after Config.ChaosEnd is dropped.
func (w *World[M]) queueTriggeredFault(index int32, id NodeID) {
	f := &w.faults[index]
	begins := w.now + min(f.When.After, w.chaosEnd)
	if begins >= w.chaosEnd {
		return
	}
	effect, hits := f.resolveTrigger(id, begins)
	if !hits {
		return
	}
	f.probe, f.triggerNode = f.When.Probe, id
	f.Fault = effect
	w.queueFault(index, w.queue.pushUrgent)
}
