package netsim

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Schedule is the list of faults of a run, which need not be sorted by time. The zero value is a run without faults.
type Schedule []Fault

// Format returns the schedule as text with one fault per line. ParseSchedule, given the same node names, parses the
// text into an equal schedule.
func (s Schedule) Format(names []string) string {
	var b strings.Builder
	for i := range s {
		b.WriteString(s[i].format(names))
		b.WriteByte('\n')
	}
	return b.String()
}

// Validate returns an error if a fault is malformed or names a node that does not exist in a simulation of n nodes.
func (s Schedule) Validate(n int) error {
	for i := range s {
		if err := s[i].validate(n); err != nil {
			return fmt.Errorf("netsim: fault %d of the schedule: %w", i+1, err)
		}
	}
	return nil
}

// ParseSchedule parses a schedule with one fault per line:
//
//	at 3.2s for 1.5s partition n1,n2 | n3..n6    # two or more groups
//	at 1s for 2s bridge n1,n2 | n4,n5 via n3
//	at 1s for 2s block n1 -> n2,n3               # one direction
//	at 1s for 2s isolate n3                      # or: isolate n3 from n1,n2
//	at 1s for 2s loss 1/5 n1 -> n2               # or: loss 1/5 n1,n2, loss 1/5 all
//	at 1s for 2s duplicate 1/4 all
//	at 1s for 2s echo 1/20 8s all
//	at 1s for 2s break 1/5 n1
//	at 1s for 2s reorder 50ms all
//	at 1s for 2s delay 100ms n1 -> n2
//	at 1s for 2s lag 1/4 600ms all
//	at 1s for 2s clog n1,n2
//	at 1s for 2s clog n1 -> n2 only vote         # any link fault, for one class of messages
//	at 1s for 2s pause n2
//	at 1s for 2s slow 5ms n2
//	at 1s for 2s crash n1
//	at 1s for 2s wipe n1
//	at 1s for 2s skew -250ms n1
//	at 1s for 2s jump +2s n1
//	at 1s for 2s freeze n1
//	at 1s for 2s slow-sync 30ms n1
//	at 1s for 2s tear n1
//	at 1s for 2s fail-disk n1
//	at 1s for 2s fill-disk n1
//	at 1s for 2s false-sync n1
//	at 1s for 2s short-memory n1
//	at 1s for 2s fill-memory n1
//	at 1s for 2s stop n1                         # graceful; killed after 2s
//	at 1s for 2s replace n1                      # the same, and the disk is lost
//	at 1s for 2s unmount n1                      # runs on an empty disk, and then on its own again
//	at 4s kill n3                                # permanent
//	at 1s for 2s fail-sync 1/2 n1                # nodes with files: programs
//	at 1s for 2s fail-files 1/10 n1
//	at 1s for 2s flip-bit 1/10 n1
//	at 1s for 2s lose-write 1/10 n1
//	at 1s for 2s misplace-write 1/10 n1
//	at 1s for 2s interrupt 12 n1                 # programs: at the 12th preemption point
//
// n3..n6 means the nodes from n3 to n6 in the order of names. "all but n2" and "n1..n6 but n2" exclude nodes. Any
// fault can be triggered by a probe (see Trigger) instead of a time:
//
//	when reshard.switch then pause all but met for 3s
//	when 3rd stream.gap at n1,n2 then after 50ms isolate met from n4..n6 for 2s
//	when message.sent:vote since 4s then crash met for 1ms
//
// The second line fires the third time that n1 or n2 reports the probe, and the last one at the first message of the
// class "vote" from 4 s on. In such lines, "met" is the node that reported the probe, and "others" is short for "all
// but met". Empty lines and text after a # are ignored. Errors include the line number.
func ParseSchedule(text string, names []string) (Schedule, error) {
	if err := validateNodeNames(names); err != nil {
		return nil, err
	}
	var schedule Schedule
	number := 0
	for line := range strings.SplitSeq(text, "\n") {
		number++
		line, _, _ = strings.Cut(line, "#")
		p := lineParser{words: splitWords(line), names: names}
		if len(p.words) == 0 {
			continue
		}
		fault, err := p.parseFault()
		if err == nil {
			err = fault.validate(len(names))
		}
		if err != nil {
			return nil, fmt.Errorf("netsim: line %d of the schedule: %w", number, err)
		}
		schedule = append(schedule, fault)
	}
	return schedule, nil
}

// splitWords splits a schedule line at spaces, and around "|" and "->". A comma-separated list stays one word, even if
// it contains spaces.
func splitWords(line string) []string {
	line = strings.ReplaceAll(line, "|", " | ")
	line = strings.ReplaceAll(line, "->", " -> ")
	words := strings.Fields(line)
	joined := words[:0]
	for _, word := range words {
		last := len(joined) - 1
		if last >= 0 && (strings.HasPrefix(word, ",") || strings.HasSuffix(joined[last], ",")) {
			joined[last] += word
			continue
		}
		joined = append(joined, word)
	}
	return joined
}

// lineParser parses one line of a schedule, word by word. It keeps the first error, and ignores later ones.
type lineParser struct {
	words []string
	names []string
	err   error
}

func (p *lineParser) parseFault() (Fault, error) {
	var f Fault
	triggered := p.accept("when")
	if triggered {
		f.When = p.parseTrigger()
	} else {
		p.expect("at")
		f.At = p.parseTime()
		if len(p.words) == 0 || p.words[0] != Kill.String() {
			p.parseFaultDuration(&f, "after the start time")
		}
	}
	f.Kind = p.parseFaultKind()
	if p.err == nil && f.Kind.info().chance {
		f.Chance = p.parseProbability()
	}
	if p.err == nil && f.Kind == Interrupt {
		f.Points = p.parsePreemptionPoints()
	}
	if p.err == nil && f.Kind.hasDelayOrOffset() {
		f.Amount = p.parseTime()
	}
	if p.err != nil {
		return f, p.err
	}
	if f.Kind.info().target == onGroups {
		p.parsePartitionGroups(&f)
	} else {
		p.parseTargetNodes(&f)
	}
	if p.accept("only") {
		f.Class = p.nextWord()
	}
	if triggered && f.Kind != Kill {
		p.parseFaultDuration(&f, "at the end of the line")
	}
	if p.err == nil && len(p.words) > 0 {
		p.fail(fmt.Errorf("unexpected %q at the end of the line", strings.Join(p.words, " ")))
	}
	return f, p.err
}

// parseFaultDuration parses the duration of a fault.
func (p *lineParser) parseFaultDuration(f *Fault, where string) {
	if len(p.words) == 0 || p.words[0] != "for" {
		p.fail(fmt.Errorf("missing duration of the fault; add one such as \"for 3s\" %s", where))
		return
	}
	p.words = p.words[1:]
	f.For = p.parseTime()
}

func (p *lineParser) parsePartitionGroups(f *Fault) {
	f.Groups = append(f.Groups, p.parseNodesWithExclusions())
	for p.accept("|") {
		f.Groups = append(f.Groups, p.parseNodesWithExclusions())
	}
	if f.Kind != Bridge {
		return
	}
	p.expect("via")
	switch via := p.parseNodesWithExclusions(); {
	case via == Met:
		f.Via = MetNode
	case via.Len() == 1 && via&placeholderBits == 0:
		f.Via = via.first()
	default:
		p.fail(errors.New(`a bridge fault needs exactly one node after "via", to connect its two groups`))
	}
}

func (p *lineParser) parseTargetNodes(f *Fault) {
	everything := f.Kind.info().target == onLinks && f.Kind != Block && f.Kind != Isolate
	alone := len(p.words) == 1 || len(p.words) > 1 && (p.words[1] == "for" || p.words[1] == "only")
	if everything && alone && p.accept("all") {
		return
	}
	f.Nodes = p.parseNodesWithExclusions()
	arrow := "->"
	if f.Kind == Isolate {
		arrow = "from"
	}
	if f.Kind.info().target == onLinks && p.accept(arrow) {
		f.Peers = p.parseNodesWithExclusions()
	}
}

func (p *lineParser) nextWord() string {
	if len(p.words) == 0 {
		p.fail(errors.New("unexpected end of line"))
		return ""
	}
	word := p.words[0]
	p.words = p.words[1:]
	return word
}

func (p *lineParser) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

func (p *lineParser) accept(word string) bool {
	if len(p.words) == 0 || p.words[0] != word {
		return false
	}
	p.words = p.words[1:]
	return true
}

func (p *lineParser) expect(word string) {
	if found := p.nextWord(); found != word {
		p.fail(fmt.Errorf("expected %q, found %q", word, found))
	}
}

func (p *lineParser) parseTime() Time {
	t, err := ParseTime(p.nextWord())
	if err != nil {
		p.fail(errors.New(strings.TrimPrefix(err.Error(), "netsim: ")))
	}
	return t
}

func (p *lineParser) parsePreemptionPoints() uint32 {
	word := p.nextWord()
	n, err := strconv.ParseUint(word, 10, 32)
	if err != nil {
		p.fail(fmt.Errorf("invalid number of preemption points %q for an interrupt fault: expected a number such as 12", word))
	}
	return uint32(n)
}

func (p *lineParser) parseProbability() Ratio {
	word := p.nextWord()
	ratio, ok := parseRatio(word)
	if !ok {
		p.fail(fmt.Errorf("invalid probability %q: expected a fraction such as 1/5", word))
	}
	return ratio
}

func (p *lineParser) parseFaultKind() FaultKind {
	word := p.nextWord()
	known := make([]string, 0, lastKind)
	for kind := Partition; kind <= lastKind; kind++ {
		if kind.String() == word {
			return kind
		}
		known = append(known, kind.String())
	}
	p.fail(fmt.Errorf("unknown fault %q (known: %s)", word, strings.Join(known, ", ")))
	return 0
}

func (p *lineParser) parseNodesWithExclusions() NodeSet {
	set := p.parseNodeList()
	if p.accept("but") {
		left := p.parseNodeList()
		set &^= left &^ placeholderBits
		switch {
		case left&placeholderBits == Met && set&Met == 0:
			set |= ButMet
		case left&placeholderBits != 0:
			p.fail(errMisplacedPlaceholder)
		}
		if p.err == nil && set&^ButMet == 0 {
			p.fail(errors.New(`the set of nodes is empty after removing those listed after "but"`))
		}
	}
	return set
}

// parseNodeList parses a set of nodes such as "n1..n5", without a following exclusion such as "but n3".
func (p *lineParser) parseNodeList() NodeSet {
	set, err := parseNodeSet(p.nextWord(), p.names)
	if err != nil {
		p.fail(err)
	}
	return set
}
