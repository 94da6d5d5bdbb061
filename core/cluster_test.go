package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/outbox"
)

// cluster runs machines over a network and disks that the test controls. Nothing happens on its own: messages stay in
// flight until they are delivered, and time passes only in advance.
type cluster struct {
	sent         int // messages so far
	t            testing.TB
	names        []string
	nodes        map[string]*node
	now          time.Duration
	inflight     []envelope
	held         map[string]bool // links ("n1->n2" or "n1->n2 batch") whose messages stay in flight until released
	cut          map[string]bool // links whose messages are dropped when sent
	replies      map[core.RequestID]core.Response
	tokens       map[core.RequestID]string
	probes       map[core.Probe]int
	incarnations map[view.IncarnationID]string // names such as n1#2: created in the second boot of n1
	accepted     []core.AcceptedWrite
	gone         past // deletions whose tombstones were dropped
	request      core.RequestID
	steps        int
	output       core.Output
	observe      func(format string, args ...any)
	hooks        hooks
	unchecked    bool // step does not call Machine.Check, whose cost grows with the data
	relays       bool // messages follow their routes; otherwise a cut or held link cannot be bypassed
}

// hooks are optional callbacks for events in the cluster.
type hooks struct {
	sent      func(m *wire.Message) // also if the link is cut
	delivered func(e envelope, m *wire.Message, lost bool)
	probed    func(name string, p core.Probe)
	replied   func(name string, r core.Response, token string)
	refused   func(name string, err error) // core.New returned an error
}

type node struct {
	name    string
	config  core.Config
	machine *core.Machine // nil while down
	boots   byte
	skew    time.Duration
	wake    time.Duration
	manual  bool // syncs only on request
	paused  bool // neither wakes nor receives
	full    bool // its disk is full

	loads      []core.Load     // not served yet
	holdsLoads bool            // settle does not serve them
	loaded     [][]string      // the keys of each load so far
	unreadable map[string]bool // keys whose records the disk does not deliver

	stoodStill time.Duration // how long its monotonic clock has not run, as in a suspended virtual machine

	syncTime time.Duration // how long each sync of a slow disk takes; otherwise zero
	syncing  core.Position // the position that the current sync covers, or zero
	syncEnd  time.Duration

	memory  core.MemoryPressure
	space   core.DiskPressure
	budget  core.RecordPressure
	share   core.AccountPressure
	unsent  int
	log     [][]core.Record
	before  [][]core.Record // the log before the last wipe
	durable core.Position
	sends   outbox.Queue[core.Position, core.OutgoingMessage]
	answers outbox.Queue[core.Position, answer]
}

// beginSync lets a slow disk sync the records that are not durable, and wakes the node when that is done.
func (n *node) beginSync(now time.Duration) {
	if written := core.Position(len(n.log)); n.syncing == 0 && written > n.durable {
		n.syncing, n.syncEnd = written, now+n.syncTime
	}
	if n.syncing != 0 {
		n.wake = min(n.wake, n.syncEnd)
	}
}

// answer is a response with a copy of its token, whose buffer the machine reuses.
type answer struct {
	core.Response
	token string
}

type envelope struct {
	from, to string
	kind     string // batch, pull, …
	data     []byte
}

func (e envelope) link() string { return e.from + "->" + e.to }

// in reports whether e matches a set of links, each optionally followed by a kind. A link may use "*" for a node.
func (e envelope) in(links map[string]bool) bool {
	if len(links) == 0 {
		return false
	}
	for _, link := range []string{e.link(), e.from + "->*", "*->" + e.to, "*->*"} {
		if links[link] || links[link+" "+e.kind] {
			return true
		}
	}
	return false
}

// kindOf returns the name by which scripts refer to a type of message.
func kindOf(body wire.Body) string {
	switch body.(type) {
	case *wire.BootstrapVote:
		return "vote"
	case *wire.HealthChange:
		return "heartbeat"
	case *wire.DurabilityReport:
		return "report"
	case *wire.LogVote, *wire.LogAppend, *wire.LogAck:
		return logKindOf(body)
	}
	return strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", body), "*wire."))
}

const epochMillis = 1_700_000_000_000

func newCluster(t testing.TB, count, shards int, adapt func(*core.Config)) *cluster {
	c := &cluster{
		t: t, nodes: map[string]*node{}, held: map[string]bool{}, cut: map[string]bool{}, replies: map[core.RequestID]core.Response{},
		tokens: map[core.RequestID]string{}, probes: map[core.Probe]int{},
		gone: past{}, incarnations: map[view.IncarnationID]string{}, observe: func(string, ...any) {},
	}
	for i := range count {
		c.names = append(c.names, fmt.Sprintf("n%d", i+1))
	}
	for _, name := range c.names {
		config := core.Config{Address: name, View: c.names, ShardCount: shards}
		if adapt != nil {
			adapt(&config)
		}
		c.nodes[name] = &node{name: name, config: config}
		c.boot(name, nil, 0)
	}
	return c
}

// boot starts a node from the given durable log.
func (c *cluster) boot(name string, log [][]core.Record, durable core.Position) {
	n := c.nodes[name]
	n.boots++
	n.config.Entropy[0], n.config.Entropy[1] = name[1], n.boots
	var records []core.Record
	for _, unit := range log {
		records = append(records, unit...)
	}
	machine, err := core.New(n.config, records, durable)
	if err != nil && c.hooks.refused != nil {
		c.hooks.refused(name, err)
		return
	}
	if err != nil {
		c.t.Fatalf("boot %s: %v", name, err)
	}
	n.machine, n.log, n.durable = machine, log, durable
	n.sends, n.answers, n.syncing = nil, nil, 0
	n.loads = nil
	if c.incarnations[machine.Incarnation()] == "" {
		c.incarnations[machine.Incarnation()] = fmt.Sprintf("%s#%d", name, n.boots)
	}
	c.step(name, core.Input{Kind: core.InputWake})
}

func (c *cluster) crash(name string) {
	n := c.nodes[name]
	n.machine = nil
	n.log = n.log[:n.durable]
}

func (c *cluster) restart(name string) { c.boot(name, c.nodes[name].log, c.nodes[name].durable) }

func (c *cluster) wipe(name string) {
	if n := c.nodes[name]; n != nil {
		n.before = n.log[:n.durable]
	}
	c.boot(name, nil, 0)
}

func (c *cluster) step(name string, input core.Input) {
	n := c.nodes[name]
	if n == nil || n.machine == nil {
		return
	}
	if n.syncing != 0 && c.now >= n.syncEnd {
		n.durable, n.syncing = max(n.durable, n.syncing), 0
	}
	input.Mono = c.now - n.stoodStill
	input.Wall = epochMillis + (c.now + n.skew).Milliseconds()
	input.Durable, input.Full, input.Memory, input.Records = n.durable, n.full, n.memory, n.budget
	input.OverShare = n.share
	input.Disk = n.space
	input.UnsentReplyBytes = n.unsent
	n.machine.Step(input, &c.output)
	if c.steps++; c.steps%64 == 0 && !c.unchecked { // Check is slow
		if err := n.machine.Check(); err != nil {
			c.t.Fatalf("%s contradicts itself: %v", name, err)
		}
	}
	out := &c.output
	reserves := len(out.Records) == 1 && string(out.Records[0].Key) == "c" // a reservation of forward counters, the only record allowed
	if n.full && !reserves && (len(out.Records) > 0 || out.Forget || out.Position != core.Position(len(n.log))) {
		c.t.Fatalf("%s has no room and makes %d records, from position %d to %d", name, len(out.Records), len(n.log), out.Position)
	}
	switch n.wake = out.WakeAt; {
	case n.wake <= 0:
		c.t.Fatalf("%s requests a wake-up at %v, which a timer may take for never", name, n.wake)
	case n.wake == core.Immediately:
		n.wake = c.now // which may be zero
	default:
		n.wake += n.stoodStill
	}
	for _, p := range out.Probes {
		c.probes[p]++
		if c.hooks.probed != nil {
			c.hooks.probed(name, p)
		}
	}
	c.accepted = append(c.accepted, out.Accepted...)
	for _, d := range out.Collected {
		c.gone.learn(past{d.Key: rank{d.Clock, d.Dot}})
	}
	for _, line := range out.Logs {
		c.observe("%s log: %s\n", name, line)
	}
	for _, line := range out.Warnings {
		c.observe("%s warning: %s\n", name, line)
	}
	for _, line := range out.Alarms {
		c.observe("%s alarm: %s\n", name, line)
	}
	if out.Forget {
		for i := range n.log {
			n.log[i] = slices.DeleteFunc(slices.Clone(n.log[i]), func(r core.Record) bool {
				return n.config.StoreBytes == 0 || !core.SurvivesForget(r.Key)
			})
		}
		c.incarnations[n.machine.Incarnation()] = name + "'"
	}
	if len(out.Records) > 0 || n.config.Volatile && core.Position(len(n.log)) < out.Position {
		n.log = append(n.log, slices.Clone(out.Records))
	}
	if core.Position(len(n.log)) != out.Position {
		c.t.Fatalf("%s is at position %d after %d units", name, out.Position, len(n.log))
	}
	for _, load := range out.Loads {
		var keys []string
		for _, r := range load.Records {
			keys = append(keys, string(r.Key[1:]))
		}
		n.loads = append(n.loads, load)
		n.loaded = append(n.loaded, keys)
	}
	for _, s := range out.Sends {
		n.sends.Add(s.After, s)
	}
	for _, r := range out.Replies {
		n.answers.Add(r.After, answer{r, string(r.Token)})
	}
	if n.syncTime > 0 {
		n.beginSync(c.now)
	} else if !n.manual && n.durable != out.Position {
		n.durable, n.wake = out.Position, c.now // it must learn of the sync before time passes, or its disk seems slow
	}
	c.flush(n)
}

// sync makes all of a node's records durable, and releases the outputs that waited for them.
func (c *cluster) sync(name string) {
	n := c.nodes[name]
	n.durable = core.Position(len(n.log))
	c.flush(n)
	c.step(name, core.Input{Kind: core.InputWake})
}

func (c *cluster) flush(n *node) {
	n.sends.Release(n.durable, func(s *core.OutgoingMessage) bool {
		e, m := envelope{from: n.name, to: s.To, kind: kindOf(s.Message.Body)}, *s.Message
		if c.hooks.sent != nil {
			c.hooks.sent(s.Message)
		}
		if m.Route != nil && !c.relays {
			if e.to, m.Route = c.addressOf(m.To), nil; e.kind == "heartbeat" || e.kind == "ping" {
				return true // it has a direct copy
			}
		}
		if e.data = wire.Append(nil, &m); !e.in(c.cut) {
			c.inflight = append(c.inflight, e)
		}
		return true
	})
	n.answers.Release(n.durable, func(a *answer) bool {
		if _, twice := c.replies[a.ID]; twice {
			c.t.Fatalf("%s answers request %d for the second time: %v", n.name, a.ID, a.Status)
		}
		c.replies[a.ID], c.tokens[a.ID] = a.Response, a.token
		if c.hooks.replied != nil {
			c.hooks.replied(n.name, a.Response, a.token)
		}
		return true
	})
}

// addressOf returns the name of the node that has had an incarnation.
func (c *cluster) addressOf(id view.IncarnationID) string {
	name, _, _ := strings.Cut(strings.TrimSuffix(c.incarnations[id], "'"), "#")
	return name
}

// deliver delivers one message.
func (c *cluster) deliver(e envelope) {
	c.sent++
	m, err := wire.Decode(e.data)
	if err != nil {
		c.t.Fatalf("%s: %v", e.link(), err)
	}
	if c.hooks.delivered != nil {
		c.hooks.delivered(e, m, c.nodes[e.to] == nil || c.nodes[e.to].machine == nil)
	}
	c.step(e.to, core.Input{Kind: core.InputMessage, Message: m})
}

// settle delivers messages and serves loads, until only held ones remain.
func (c *cluster) settle() {
	c.deliverAll()
	for rounds := 0; c.serveLoads(); rounds++ {
		if rounds > 20_000 {
			c.t.Fatal("endless loop of loads")
		}
		c.deliverAll()
	}
}

// serveLoads serves the oldest load of each node from its durable records, and reports whether there were any.
func (c *cluster) serveLoads() (served bool) {
	for _, name := range c.names {
		n := c.nodes[name]
		if n == nil || len(n.loads) == 0 || n.holdsLoads || n.paused || n.machine == nil {
			continue
		}
		load := n.loads[0]
		n.loads = n.loads[1:]
		for i := range load.Records {
			load.Records[i].Value = n.read(load.Records[i].Key)
		}
		c.step(name, core.Input{Kind: core.InputLoaded, Load: &load})
		served = true
	}
	return served
}

// read returns the value of a durable record, or nil.
func (n *node) read(key []byte) []byte {
	if n.unreadable[string(key[1:])] {
		return nil
	}
	for _, unit := range slices.Backward(n.log[:n.durable]) {
		for _, r := range slices.Backward(unit) {
			if string(r.Key) == string(key) {
				return slices.Clone(r.Value)
			}
		}
	}
	return nil
}

// deliverAll delivers messages in the order sent, until only those on held links or to paused nodes remain.
func (c *cluster) deliverAll() {
	delivered := 0
	for i := 0; i < len(c.inflight); {
		e := c.inflight[i]
		if n := c.nodes[e.to]; e.in(c.held) || n != nil && n.paused {
			i++
			continue
		}
		if delivered++; delivered > 20_000 {
			c.t.Fatalf("endless message loop: %s %s", e.link(), e.kind)
		}
		c.inflight = slices.Delete(c.inflight, i, i+1)
		c.deliver(e)
	}
}

// advance moves time forward, waking each node when it requests. Messages are delivered instantly.
func (c *cluster) advance(d time.Duration) {
	end := c.now + d
	c.settle()
	for atOnce := 0; ; atOnce++ {
		next, who := end, ""
		for _, name := range c.names {
			if n := c.nodes[name]; n.machine != nil && !n.paused && n.wake <= next {
				next, who = max(n.wake, c.now), name
			}
		}
		if who == "" {
			break
		}
		if next > c.now {
			atOnce = 0
		} else if atOnce > 10_000 {
			c.t.Fatalf("%s wants to be woken again and again, and no time passes", who)
		}
		c.now = next
		c.step(who, core.Input{Kind: core.InputWake})
		c.settle()
		if c.now == end && c.nodes[who].wake > end {
			if !slices.ContainsFunc(c.names, func(name string) bool { n := c.nodes[name]; return n.machine != nil && !n.paused && n.wake <= end }) {
				break
			}
		}
	}
	c.now = end
}

func (c *cluster) do(name string, r core.Request) core.RequestID {
	c.request++
	r.ID = c.request
	c.step(name, core.Input{Kind: core.InputRequest, Request: r})
	return r.ID
}

func (c *cluster) put(name, key, value, token string) core.RequestID {
	return c.do(name, core.Request{Op: wire.OpPut, Key: key, Value: []byte(value), Tokens: token})
}

func (c *cluster) get(name, key, token string) core.RequestID {
	return c.do(name, core.Request{Op: wire.OpGet, Key: key, Tokens: token})
}

// answer describes the response to a request, or returns "waiting" if there is none yet.
func (c *cluster) answer(id core.RequestID) string {
	r, ok := c.replies[id]
	if !ok {
		return "waiting"
	}
	text := r.Status.String()
	if len(r.Value) > 0 {
		text += " " + string(r.Value)
	}
	if r.Dot.Seq > 0 {
		text += " (" + r.Dot.String() + ")"
	}
	if len(r.Members) > 0 {
		text += " " + strings.Join(r.Members, ",")
	}
	if r.Reason != "" {
		text += ": " + r.Reason
	}
	return text
}
