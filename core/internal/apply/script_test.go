package apply_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestScripts runs the scripts in testdata, each on one replica. Run with -rewrite to accept new output, then review the
// diff. The directives are:
//
//	write, transact, prepare, lock, commit  a step with the changes on the following lines; see parseChange
//	decide, resolve, settle, finish         a later step of an attempt; with "abort" if it does not commit
//	import at=SECONDS [guarded]             a change from a backup
//	get KEY, read KEY...                    a quorum read
//	node SETTING...                         replaces all settings of the node; see configure
//	advance seconds=N [sweep]               lets time pass, and may remove what has expired
//
// A step may have the arguments plain, id=KEY, call=N and end=SECONDS (of a stream), client=NAME, attempt=N, waits
// and waited. The key "far" belongs to another shard. The output is the verdict, and then the new versions.
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		s := &script{replica: newReplica(), proposals: map[int]*hidden.Decision{}}
		var far shard.Set
		far.Add(shard.SlotOf("far"))
		s.log.slots = s.log.slots.Minus(&far)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string { return s.do(directive{t, d}) })
	})
}

type script struct {
	*replica
	proposals map[int]*hidden.Decision // the commit of each attempt
}

type directive struct {
	t *testing.T
	*datadriven.TestData
}

func (d directive) text(name string) (s string) {
	d.MaybeScanArgs(d.t, name, &s)
	return s
}

func (d directive) number(name string) (n int) {
	d.MaybeScanArgs(d.t, name, &n)
	return n
}

var stepKinds = map[string]hidden.Kind{
	"write": hidden.Apply, "transact": hidden.Transact, "prepare": hidden.Prepare, "lock": hidden.Lock, "commit": hidden.Commit,
	"decide": hidden.Decide, "resolve": hidden.Resolve, "settle": hidden.Settle, "finish": hidden.Finish,
}

func (s *script) do(d directive) string {
	request := apply.Request{Mode: apply.Command, HasWaited: d.HasArg("waited")}
	if d.HasArg("plain") {
		request.Mode = apply.Plain
	}
	switch d.Cmd {
	case "node":
		s.configure(d)
		return ""
	case "advance":
		s.millis += 1000 * int64(d.number("seconds"))
		if d.HasArg("sweep") {
			s.sweep()
		}
		return ""
	case "get":
		request = apply.Request{Mode: apply.QuorumRead, Key: d.CmdArgs[0].Key}
	case "read":
		request = apply.Request{Mode: apply.QuorumRead, Step: &hidden.Step{Kind: hidden.Read, Query: hidden.Query{Bytes: 100}}}
		for _, arg := range d.CmdArgs {
			request.Step.Keys = append(request.Step.Keys, arg.Key)
		}
	case "import":
		change := parseChange(d.t, d.Input)
		request = apply.Request{Key: change.Key, Change: change, ImportTime: hlc.At(startMillis + 1000*int64(d.number("at")))}
		request.ImportGuarded = d.HasArg("guarded")
	case "write", "transact", "prepare", "lock", "commit":
		request.Key, request.Step = s.firstStep(d)
	case "decide", "resolve", "settle", "finish":
		request.Key, request.Step = s.laterStep(d)
		request.Context.Clock = request.Step.Attempt.Time
	default:
		d.Fatalf(d.t, "unknown directive %q", d.Cmd)
	}
	return formatResult(&request, s.run(request))
}

func (s *script) configure(d directive) {
	levels := map[string]apply.Pressure{"short": apply.Short, "full": apply.Full}
	s.input.Memory = levels[d.text("memory")]
	s.input.Records = levels[d.text("records")]
	s.input.QuorumLowDisk = d.HasArg("low-disk")
	s.input.Times.Unbounded = d.HasArg("unbounded")
	s.input.Times.Unconfirmed = d.HasArg("unconfirmed")
	s.input.Times.Start = hlc.At(s.millis + 1000*int64(d.number("ahead")))
	s.input.Configuration = oneShard
	if d.HasArg("before-guards") {
		s.input.Configuration = oneShardAt(release.OldestPeer)
	}
	s.log.stalled = d.HasArg("stalled")
	s.log.awaited = d.text("awaited")
	s.log.held = d.text("held")
}

// firstStep returns a step with changes, and the key to which it goes. An attempt that takes locks also writes "far".
func (s *script) firstStep(d directive) (string, *hidden.Step) {
	var changes []wire.Change
	var keys []string
	for line := range strings.Lines(d.Input) {
		change := parseChange(d.t, line)
		changes = append(changes, change)
		keys = append(keys, change.Key)
	}
	home := keys[0]
	id := d.text("id")
	if d.HasArg("call") {
		id = streamID(d.number("call"), d.number("end"))
	}
	step := newStep(stepKinds[d.Cmd], home, id, changes...)
	if d.HasArg("client") {
		step.Sender = hidden.Sender{Credential: 1, Name: d.text("client"), Home: home, Key: id}
		step.ID = step.Sender.IDUnder(step.Sender.Name)
	}
	if step.Kind == hidden.Apply {
		return home, step
	}
	attempt := d.number("attempt")
	step.Attempt = s.newAttempt(step, home, uint64(attempt))
	if d.HasArg("plain") {
		step.Attempt.Arbiter = s.plain.Replica
	}
	step.Waits = d.HasArg("waits")
	step.Proposal.Keys = []string{"far"}
	step.Proposal.Outcome = apply.EncodeOutcome(&wire.Effect{Status: wire.StatusCreated}, false)
	s.proposals[attempt] = &hidden.Decision{Verdict: hidden.Committed, Attempt: step.Attempt, Keys: append(keys, "far")}
	return home, step
}

// laterStep is like firstStep, for an attempt that has begun.
func (s *script) laterStep(d directive) (string, *hidden.Step) {
	proposal := s.proposals[d.number("attempt")]
	step := &hidden.Step{Kind: stepKinds[d.Cmd], Attempt: proposal.Attempt, Proposal: hidden.Decision{Attempt: proposal.Attempt}}
	if !d.HasArg("abort") {
		step.Proposal = *proposal
		step.At = proposal.Attempt.Time + hlc.At(500)
	}
	if step.Kind == hidden.Decide || step.Kind == hidden.Finish {
		return proposal.Attempt.Decision, step
	}
	step.Keys = proposal.Keys[:len(proposal.Keys)-1]
	return step.Keys[0], step
}

var actions = map[string]wire.Action{
	"put": wire.Put, "delete": wire.Delete, "check": wire.Check, "add": wire.Add, "amend": wire.Amend, "acquire": wire.Acquire,
	"touch": wire.Touch,
}

// parseChange parses "ACTION KEY OPTION...".
func parseChange(t *testing.T, line string) wire.Change {
	fields := strings.Fields(line)
	c := wire.Change{Action: actions[fields[0]], Key: fields[1]}
	for _, option := range fields[2:] {
		name, text, _ := strings.Cut(option, "=")
		n, _ := strconv.Atoi(text)
		switch name {
		case "value":
			c.Value = []byte(text)
		case "size":
			c.Value = bytes.Repeat([]byte("1"), n)
		case "ttl":
			c.TTL = uint32(n)
		case "keep-ttl":
			c.KeepTTL = true
		case "refresh":
			c.Refresh = true
		case "previous":
			c.Previous = true
		case "if":
			c.If = wire.ValueCondition([]byte(text))
		case "amount":
			c.Amount = int64(n)
		case "max":
			c.Bounds = &wire.Bounds{Max: int64(n)}
		case "insert":
			c.Insert = append(c.Insert, []byte(text))
		case "remove":
			c.Remove = append(c.Remove, []byte(text))
		default:
			t.Fatalf("unknown option %q", option)
		}
	}
	return c
}
