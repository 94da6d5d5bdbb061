package lab

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Limits on the number of lines in a capsule (replay file) and on the simulated time that it may cover.
const (
	maxCapsuleLines = 100_000
	maxCapsuleEnd   = 600 * netsim.Second
)

// ParseCapsule parses a capsule. The function find looks up a system by name; its error should list the known names.
//
//	capsule 1                          # format version
//	scenario standard                  # the name of the system
//	seed 4711
//	judge linearizability              # optional extra check
//	heals 60s                          # all faults end
//	settles 80s                        # all work must be finished
//	ends 90s
//	branch 3.5s 17                     # optional: switch to another seed at this time
//	expect violated monotonic reads    # or: holds, undecided …
//	digest 0123456789abcdef # release 0.7.0
//
//	faults                             # in the format of netsim.ParseSchedule
//	at 3.2s for 1.5s partition n1,n2 | n3..n6
//	when stream.gap then pause n1..n6 but met for 3s
//
//	operations                         # each client's in order
//	at 2.5s A-0 n1 put k1 "A-0" within 3s
//
// An operation line has the time, the client and operation number, the target node, the request in the system's own
// syntax, and the timeout. A word that begins with # starts a comment. The digest is optional, and its comment names
// the Cast.Release that computed it, if there is one. Errors include the line number and a suggested fix.
func ParseCapsule(text string, find func(name string) (System, error)) (Capsule, error) {
	hasUTF16Mark := strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff")
	if hasUTF16Mark || strings.HasPrefix(text, "c\x00") || strings.HasPrefix(text, "\x00c") {
		return Capsule{}, errors.New("lab: the capsule is in UTF-16; save it as UTF-8")
	}
	text = strings.TrimPrefix(text, "\ufeff") // the byte order mark of some editors
	p := capsuleParser{find: find, seen: make(map[string]bool), numbers: make(map[string]bool)}
	number := 0
	for line := range strings.SplitSeq(text, "\n") {
		number++
		if number > maxCapsuleLines {
			return Capsule{}, fmt.Errorf("lab: the capsule exceeds the limit of %d lines", maxCapsuleLines)
		}
		words := splitWords(line)
		if len(words) == 0 {
			continue
		}
		if err := p.parseLine(words); err != nil {
			return Capsule{}, fmt.Errorf("lab: line %d of the capsule: %w", number, err)
		}
		if words[0] == "digest" {
			_, release, _ := strings.Cut(line, releaseComment)
			p.capsule.Release = strings.TrimSpace(release)
		}
	}
	if err := p.finish(); err != nil {
		return Capsule{}, fmt.Errorf("lab: invalid capsule: %w", err)
	}
	return p.capsule, nil
}

// splitWords splits a line into words, up to any comment. Spaces within double quotes do not separate words.
func splitWords(line string) (words []string) {
	begin, quoted, escaped := -1, false, false
	for i, c := range line {
		switch {
		case escaped:
			escaped = false
		case quoted && c == '\\':
			escaped = true
		case c == '"':
			quoted = !quoted
		}
		space := unicode.IsSpace(c) && !quoted
		switch {
		case begin < 0 && c == '#':
			return words
		case begin < 0 && !space:
			begin = i
		case begin >= 0 && space:
			words, begin = append(words, line[begin:i]), -1
		}
	}
	if begin >= 0 {
		words = append(words, strings.TrimRightFunc(line[begin:], unicode.IsSpace))
	}
	return words
}

type capsuleParser struct {
	find    func(name string) (System, error)
	capsule Capsule
	cast    Cast
	section string // "" at the beginning, then faults or operations
	seen    map[string]bool
	numbers map[string]bool // names of the operations parsed so far
	judge   string
	phases  Phases // zero for phases that the capsule omits
}

func (p *capsuleParser) parseLine(words []string) error {
	if len(words) == 1 && (words[0] == "faults" || words[0] == "operations") {
		if p.capsule.System == nil {
			return errors.New(`missing "scenario" line; a capsule file must begin with the lines "capsule 1", "scenario NAME" and "seed NUMBER"`)
		}
		p.section = words[0]
		return p.rejectDuplicate(words[0])
	}
	switch p.section {
	case "faults":
		return p.parseFaultLine(strings.Join(words, " "))
	case "operations":
		return p.parseOperationLine(words)
	}
	return p.parseHeaderLine(words[0], words[1:])
}

func (p *capsuleParser) rejectDuplicate(word string) error {
	if p.seen[word] {
		return fmt.Errorf("duplicate line %q", word)
	}
	p.seen[word] = true
	return nil
}

// parseHeaderLine parses a line of the header section.
func (p *capsuleParser) parseHeaderLine(word string, rest []string) (err error) {
	c := &p.capsule
	if word != "branch" {
		if err := p.rejectDuplicate(word); err != nil {
			return err
		}
	}
	if !p.seen["capsule"] {
		return fmt.Errorf("expected \"capsule 1\" as the first line, found %q; is this a capsule?", word)
	}
	switch word {
	case "expect":
		return p.parseExpectLine(rest)
	case "branch":
		return p.parseSeedSwitchLine(rest)
	}
	if len(rest) != 1 {
		return fmt.Errorf("the keyword %q takes exactly one value, got %d", word, len(rest))
	}
	switch value := rest[0]; word {
	case "capsule":
		if value != "1" {
			return fmt.Errorf("unsupported capsule version %q (supported: 1); use the release that wrote it", value)
		}
	case "scenario":
		if c.System, err = p.find(value); err == nil {
			p.cast = c.System.Cast()
			err = p.enableExtraCheck()
		}
	case "seed":
		if c.Seed, err = strconv.ParseUint(value, 10, 64); err != nil {
			return fmt.Errorf("invalid seed %q: expected a whole number", value)
		}
	case "judge":
		p.judge = value
		err = p.enableExtraCheck()
	case "heals":
		p.phases.ChaosEnd, err = netsim.ParseTime(value)
	case "settles":
		p.phases.Settled, err = netsim.ParseTime(value)
	case "ends":
		p.phases.End, err = netsim.ParseTime(value)
	case "digest":
		if c.Digest, err = strconv.ParseUint(value, 16, 64); err != nil {
			return fmt.Errorf("invalid digest %q: expected 16 hexadecimal digits; the line is optional", value)
		}
	default:
		return fmt.Errorf("unknown keyword %q (known: scenario, seed, judge, heals, settles, ends, branch, expect, digest, faults, operations)", word)
	}
	return trimPackagePrefix(err)
}

// parseSeedSwitchLine parses the time and seed of a line such as "branch 3.5s 17", which switches the run to another
// seed.
func (p *capsuleParser) parseSeedSwitchLine(words []string) error {
	if len(words) != 2 {
		return errors.New(`a "branch" line needs a time and the seed to switch to at that time, for example: branch 3.5s 17`)
	}
	at, err := netsim.ParseTime(words[0])
	if err != nil {
		return trimPackagePrefix(err)
	}
	seed, err := strconv.ParseUint(words[1], 10, 64)
	if err != nil {
		return fmt.Errorf("invalid seed %q: expected a whole number", words[1])
	}
	branches := p.capsule.Branches
	if len(branches) > 0 && at < branches[len(branches)-1].At {
		return fmt.Errorf(`the "branch" line for %v is earlier than the previous one; sort these lines by time`, at)
	}
	p.capsule.Branches = append(branches, netsim.Branch{At: at, Seed: netsim.Seed(seed)})
	return nil
}

func (p *capsuleParser) parseExpectLine(words []string) error {
	c := &p.capsule
	if len(words) == 0 {
		return errors.New("missing verdict; use \"expect holds\", \"expect violated RULE\" or \"expect undecided RULE\"")
	}
	c.Rule = strings.Join(words[1:], " ")
	switch words[0] {
	case Holds.String():
		c.Verdict = Holds
		if c.Rule == "" {
			return nil
		}
		return fmt.Errorf("\"expect holds\" takes no rule name, because it expects no violation; remove %q", c.Rule)
	case Violated.String():
		c.Verdict = Violated
	case Undecided.String():
		c.Verdict = Undecided
	default:
		return fmt.Errorf("unknown verdict %q (known: holds, violated, undecided)", words[0])
	}
	if c.Rule == "" {
		return fmt.Errorf("missing rule name after \"expect %s\"; use the name from the failure report", words[0])
	}
	return nil
}

func (p *capsuleParser) parseFaultLine(line string) error {
	schedule, err := netsim.ParseSchedule(line, p.cast.Names)
	if err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "netsim: line 1 of the schedule: "))
	}
	for i := range schedule {
		f := &schedule[i]
		if f.At > maxCapsuleEnd || f.For > maxCapsuleEnd || f.When.After > maxCapsuleEnd {
			return fmt.Errorf("the start time and duration of a fault must not exceed %v", maxCapsuleEnd)
		}
		if faultNodes(f)&^p.cast.faultTargets() != 0 {
			return fmt.Errorf("faults cannot target clients, only these nodes: %s", strings.Join(p.cast.Names[:p.cast.Nodes], ", "))
		}
	}
	p.capsule.Faults = append(p.capsule.Faults, schedule...)
	return nil
}

// faultNodes returns the nodes that a fault names.
func faultNodes(f *netsim.Fault) netsim.NodeSet {
	set := f.Nodes | f.Peers | f.When.By
	for _, group := range f.Groups {
		set |= group
	}
	if f.Kind == netsim.Bridge && f.Via != netsim.MetNode {
		set |= netsim.Nodes(f.Via)
	}
	return set &^ (netsim.Met | netsim.ButMet)
}

const operationSyntaxHint = "expected a line such as: at 2.5s %s-0 %s REQUEST within 3s"

func (p *capsuleParser) parseOperationLine(words []string) error {
	if len(p.cast.Clients) == 0 {
		return fmt.Errorf("scenario %s has no clients, so it cannot have operations", p.capsule.System.Name())
	}
	form := fmt.Sprintf(operationSyntaxHint, p.cast.Clients[0], p.cast.Names[0])
	o := Operation{}
	var err error
	if len(words) < 5 || words[0] != "at" {
		return errors.New("invalid operation; " + form)
	}
	if o.At, err = netsim.ParseTime(words[1]); err != nil {
		return trimPackagePrefix(err)
	}
	if err := p.parseOperationName(&o, words[2]); err != nil {
		return err
	}
	if o.Node = slices.Index(p.cast.Names[:p.cast.Nodes], words[3]); o.Node < 0 {
		return fmt.Errorf("unknown node %q (known: %s)", words[3], strings.Join(p.cast.Names[:p.cast.Nodes], ", "))
	}
	within := len(words) - 1
	for within > 3 && words[within] != "within" {
		within--
	}
	if within == 3 || within+1 == len(words) {
		return errors.New("missing timeout; " + form)
	}
	if o.Timeout, err = netsim.ParseTime(words[within+1]); err != nil {
		return trimPackagePrefix(err)
	}
	if o.At < 0 || o.Timeout <= 0 || o.At > maxCapsuleEnd || o.Timeout > maxCapsuleEnd {
		return fmt.Errorf("the start time and timeout of an operation must be between zero and %v", maxCapsuleEnd)
	}
	if o.Request, err = p.capsule.System.ParseRequest(&o, words[4:within], words[within+2:]); err != nil {
		return err
	}
	p.capsule.Operations = append(p.capsule.Operations, o)
	return nil
}

// parseOperationName parses a name such as A-0, the first operation of client A.
func (p *capsuleParser) parseOperationName(o *Operation, word string) error {
	at := strings.LastIndexByte(word, '-')
	n, err := strconv.ParseUint(word[at+1:], 10, 31)
	o.Client = slices.Index(p.cast.Clients, word[:max(at, 0)])
	if o.Client < 0 || err != nil {
		return fmt.Errorf("invalid operation name %q: expected %s-0 to %s-%d", word, p.cast.Clients[0], p.cast.Clients[len(p.cast.Clients)-1], maxCapsuleLines)
	}
	o.Number = int(n)
	if name := o.Name(&p.cast); p.numbers[name] {
		return fmt.Errorf("duplicate operation %s; give it another number", name)
	}
	p.numbers[o.Name(&p.cast)] = true
	return nil
}

// finish fills in defaults and validates the capsule as a whole.
func (p *capsuleParser) finish() error {
	for _, word := range []string{"capsule", "scenario", "seed", "expect", "faults", "operations"} {
		if !p.seen[word] {
			return fmt.Errorf("the required %q line is missing", word)
		}
	}
	c := &p.capsule
	c.Phases = c.System.Draw(c.Seed).Phases
	if p.seen["heals"] {
		c.ChaosEnd = p.phases.ChaosEnd
	}
	if p.seen["settles"] {
		c.Settled = p.phases.Settled
	}
	if p.seen["ends"] {
		c.End = p.phases.End
	}
	if c.ChaosEnd <= 0 || c.Settled < c.ChaosEnd || c.End <= c.Settled || c.End > maxCapsuleEnd {
		return fmt.Errorf(`the times in the lines "heals" (%v), "settles" (%v) and "ends" (%v) must be positive, in ascending order, and at most %v`, c.ChaosEnd, c.Settled, c.End, maxCapsuleEnd)
	}
	for i := range c.Operations {
		if o := &c.Operations[i]; o.At > c.Settled {
			return fmt.Errorf(`operation %s starts at %v, but all operations must start by the time in the "settles" line (%v)`, o.Name(&p.cast), o.At, c.Settled)
		}
	}
	// Group the operations by client, so that the run does not depend on how the file interleaves them.
	slices.SortStableFunc(c.Operations, func(a, b Operation) int { return a.Client - b.Client })
	return nil
}

// enableExtraCheck enables the optional check that the capsule's "judge" line names. It does nothing until both that
// line and the "scenario" line have been parsed.
func (p *capsuleParser) enableExtraCheck() (err error) {
	if p.judge == "" || p.capsule.System == nil {
		return nil
	}
	judged, ok := p.capsule.System.(OptionalChecker)
	if !ok {
		return fmt.Errorf("the check %q is not supported by scenario %s", p.judge, p.capsule.System.Name())
	}
	p.capsule.System, err = judged.With(p.judge)
	return err
}
