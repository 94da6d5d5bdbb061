package netsim

import (
	"errors"
	"fmt"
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
}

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

// fireTriggers starts the faults whose triggers match a probe that a node has reported.
func (w *World[M]) fireTriggers(name string, id NodeID) {
	if id = w.hostOf(id); id == NoNode {
		return
	}
	waiting := w.waitingFaults[:0]
	for _, index := range w.waitingFaults {
		f := &w.faults[index]
		if f.When.Probe != name || f.When.By != 0 && !f.When.By.Has(id) {
			waiting = append(waiting, index)
			continue
		}
		if f.skipped < f.When.Skip {
			f.skipped++
			waiting = append(waiting, index)
			continue
		}
		w.queueTriggeredFault(index, id)
	}
	w.waitingFaults = waiting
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
