package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	// Clients is the number of clients that use keys. One more client, the operator, sends reshards and snapshots.
	Clients = 5
	// LongTimeout is the longest timeout of an operation. Liveness is required of the operations that have it.
	LongTimeout = 4 * netsim.Second

	maxTTL             = 3 // seconds
	maxTransactionKeys = 3
)

// Shape says when and where the operations are sent.
type Shape struct {
	Nodes    int
	From, To netsim.Time     // the period of the random operations
	Round    netsim.Time     // the time between two bursts of them
	Probe    netsim.Time     // if not zero, when each client sends a few more in fresh sessions, to check liveness
	Heals    netsim.Time     // bursts continue from Probe until then
	Failing  netsim.NodeSet  // the nodes that are broken from the start of the last round until Heals
	Hosts    []netsim.NodeID // of the nodes that Failing cannot hold; see netsim.Config

	OnlyProbes    bool // all operations from Probe on are probes; see IsProbe
	Distant       bool // the nodes are so far apart that competing transactions may use up LongTimeout
	Local         bool // some writes use w=local
	Transactional bool // many writes are conditional, transactions or repeated
	LateCopies    bool // many writes on streams are repeated later
	Revisions     bool // see revisions.go
	Strings       bool // see strings.go
	Consistency   Consistency
}

// ClientName returns the name of a client: A, B, …
func ClientName(client int) string { return string(rune('A' + client)) }

// generator generates the operations of one seed. Each seed has its own frequencies, so that some runs leave out a
// feature and others are dominated by it.
type generator struct {
	netsim.Stream
	Shape
	plan [Clients + 1][]lab.Operation

	reads, resets, conditions, transactions, ids, concerns, expiries, windows, resends, touches, largeValues netsim.Ratio

	keys            []string // that operations may write
	stringKeys      []string
	reverses        bool
	puts, additions map[string]int // by key
}

// Generate returns the operations for a seed, sorted by client and then by time.
func Generate(seed netsim.Seed, shape Shape) []lab.Operation {
	g := generator{Stream: seed.Stream("workload"), Shape: shape, keys: Keys(), puts: make(map[string]int), additions: make(map[string]int)}
	g.reads = g.drawPercentage(25, 45)
	g.resets = g.drawPercentage(10, 30, 70)
	g.conditions = g.drawPercentage(0, 20, 50)
	g.transactions = g.drawPercentage(0, 15, 40)
	g.ids = g.drawPercentage(10, 50, 90)
	g.concerns = g.drawPercentage(0, 30, 70)
	g.expiries = g.drawPercentage(0, 0, 20)
	g.resends = g.drawPercentage(0, 30)
	g.reverses = g.Below(4) == 0
	g.windows = g.drawPercentage(0, 0, 0, 30, 90)
	if shape.Transactional {
		g.conditions = g.drawPercentage(20, 50)
		g.transactions = g.drawPercentage(30, 60)
		g.resends = g.drawPercentage(30, 60)
	}
	if shape.Consistency != "" {
		g.touches = g.drawPercentage(0, 10, 30)
	}
	if shape.Revisions {
		g.conditions = g.drawPercentage(20, 50)
		g.largeValues = g.drawPercentage(0, 30)
	}
	if shape.Strings {
		g.stringKeys = g.drawStringKeys()
	}
	splits := shape.Failing != 0 && g.Below(2) == 0
	favorites := []string{pick(&g, Keys()...), pick(&g, "n0", "n1", "s0")}
	for start := shape.From; start+shape.Round <= shape.To; start += shape.Round {
		// Later writes hide mistakes, so the last round is the most revealing one.
		if splits && start+3*shape.Round > shape.To { // skip a round, so that no client is still busy
			g.addSplitRound(start + shape.Round)
			break
		}
		if last := start+2*shape.Round > shape.To; last || g.Below(4) == 0 {
			g.addContendedRound(pick(&g, Keys()[1:]...), start)
			continue
		}
		if shape.Revisions && g.Below(8) == 0 {
			g.addRecreationRound(start)
			continue
		}
		if shape.Consistency != "" && g.Below(4) == 0 {
			if g.Below(3) == 0 {
				g.addGuardedRound(start)
			} else {
				g.addForkRound(start, 0)
			}
			continue
		}
		// In a round, the clients use mostly one key. They start either together or at any time.
		key := pick(&g, pick(&g, favorites...), pick(&g, Keys()...))
		spread := pick(&g, 20*netsim.Millisecond, shape.Round)
		for client := range Clients {
			at := start + g.Between(0, spread)
			node := g.anyNode()
			for range g.Below(5) {
				if g.Below(3) == 0 {
					node = g.anyNode()
				}
				timeout := pick(&g, g.Between(50*netsim.Millisecond, netsim.Second), g.Between(netsim.Second, LongTimeout), LongTimeout)
				g.addOperation(lab.Operation{Client: client, At: at, Node: node, Timeout: timeout}, key, g.Below(16) == 0)
				at += g.Between(0, 10*netsim.Millisecond)
			}
		}
	}
	if shape.Probe != 0 && !shape.OnlyProbes {
		g.addFreshSessions()
	}
	mayReshard := !shape.OnlyProbes || shape.Failing == 0
	if shape.Nodes >= 4 && g.Below(3) == 0 && mayReshard {
		for _, from := range []netsim.Time{shape.From, (shape.From + shape.To) / 2} {
			o := lab.Operation{Client: Clients, At: from + g.Between(0, 4*shape.Round), Node: g.anyNode(), Timeout: LongTimeout}
			least := max(1, shape.Nodes/6) // the traffic of a shard grows with the square of its size
			g.add(o, Request{Kind: Reshard, Shards: least + int(g.Below(uint64(shape.Nodes/2-least+1)))})
		}
	}
	if g.Below(3) == 0 { // not always, because their barriers spread writes, which hides other bugs
		g.addSnapshots()
	}
	g.Stream = seed.Stream("operations during the outage")
	if shape.OnlyProbes {
		g.addProbes()
	} else if shape.Probe != 0 {
		g.addOutageRounds()
	}
	if shape.Consistency != "" {
		g.applySettings()
	}
	plan := slices.Concat(g.plan[:]...)
	shareStreams(seed.Stream("shared stream"), plan)
	shape.adjustTimeouts(seed.Stream("timeouts"), plan)
	if shape.OnlyProbes {
		return shape.withoutFalseProbes(plan)
	}
	return plan
}

func (g *generator) anyNode() int { return int(g.Below(uint64(g.Nodes))) }

// addFreshSessions adds three operations for each client at g.Probe, each in a session of its own.
func (g *generator) addFreshSessions() {
	for client := range Clients {
		first := len(g.plan[client])
		for range 3 {
			g.addOperation(lab.Operation{Client: client, At: g.Probe, Node: g.anyNode(), Timeout: LongTimeout}, pick(g, Keys()...), false)
		}
		for i := first; i < len(g.plan[client]); i++ { // the final reads continue the session from before these
			r := g.plan[client][i].Request.(Request)
			r.Fresh = false
			r.Aside = true
			g.plan[client][i].Request = r
		}
	}
}

// addOutageRounds adds bursts of operations while a minority is broken, in the clients' own sessions. They spare the
// keys that the last round before the outage has written, as far as possible, because later writes would hide its
// mistakes.
func (g *generator) addOutageRounds() {
	lastRound := g.From + ((g.To-g.From)/g.Round-1)*g.Round
	for _, o := range slices.Concat(g.plan[:]...) {
		for _, c := range o.Request.(Request).Changes {
			if o.At >= lastRound && o.At < g.To && len(g.keys) > maxTransactionKeys {
				g.keys = slices.DeleteFunc(g.keys, func(key string) bool { return key == c.Key })
			}
		}
	}
	for start := g.Probe + g.Round; start+g.Round/2 < g.Heals; start += g.Round / 2 {
		if g.Consistency != "" && g.Below(4) == 0 {
			g.addForkRound(start, g.Failing)
			continue
		}
		key := pick(g, g.keys...)
		for client := range Clients {
			o := lab.Operation{Client: client, At: start + g.Between(0, g.Round/4), Node: g.drawNode(g.Failing), Timeout: LongTimeout}
			for range 1 + g.Below(4) {
				g.addOperation(o, pick(g, key, pick(g, g.keys...)), g.Below(16) == 0)
			}
		}
	}
}

// drawNode returns a node, which is seldom one of avoided.
func (g *generator) drawNode(avoided netsim.NodeSet) int {
	node := g.anyNode()
	for avoided.Has(netsim.NodeID(node)) && g.Below(4) > 0 {
		node = g.anyNode()
	}
	return node
}

// adjustTimeouts gives LongTimeout to most operations that would wait for a second or more anyway, so that they can be
// required to succeed. The shorter timeouts, which cause most unknown outcomes, stay. During the outage, most
// operations that involve a broken node get a short one, since a client that is stuck with them would miss the
// remaining bursts.
func (s Shape) adjustTimeouts(draw netsim.Stream, plan []lab.Operation) {
	for i := range plan {
		o := &plan[i]
		r := plan[i].Request.(Request)
		needsAll := s.Failing != 0 && (r.Kind == Watch || r.Kind == Snapshot || r.Concern == "all")
		switch {
		case draw.Below(8) == 0:
		case s.OnlyProbes && o.At >= s.Probe:
		case s.Probe != 0 && o.At >= s.Probe && (needsAll || s.Failing.Has(netsim.NodeID(o.Node))):
			o.Timeout = draw.Between(50*netsim.Millisecond, s.Round)
		case o.Timeout >= netsim.Second && !r.Once:
			o.Timeout = LongTimeout
		}
	}
}

// addSnapshots lets the operator take snapshots during each burst of operations. The other clients take them instead of
// listings, so that some overlap a reshard. Like a watch, a snapshot may wait for a broken node, so it is not retried.
func (g *generator) addSnapshots() {
	snapshot := Request{Kind: Snapshot, Once: true}
	for _, plan := range g.plan {
		for i, o := range plan {
			if r := o.Request.(Request); r.Kind == List && r.Delimiter == "" && o.At != g.Probe {
				plan[i].Request = snapshot
			}
		}
	}
	for start := g.From; start < g.To; start += g.Round {
		for range 2 {
			at := start + g.Between(0, g.Round/8)
			g.add(lab.Operation{Client: Clients, At: at, Node: g.anyNode(), Timeout: pick(g, g.Round, g.Round, 4*g.Round)}, snapshot)
		}
	}
	slices.SortStableFunc(g.plan[Clients], func(a, b lab.Operation) int { return cmp.Compare(a.At, b.At) })
	for i := range g.plan[Clients] {
		g.plan[Clients][i].Number = i
	}
}

func pick[T any](g *generator, choices ...T) T { return choices[g.Below(uint64(len(choices)))] }

func (g *generator) drawPercentage(choices ...uint32) netsim.Ratio {
	return netsim.Ratio{Num: pick(g, choices...), Den: 100}
}

func (g *generator) add(o lab.Operation, r Request) {
	o.Number, o.Request = len(g.plan[o.Client]), r
	g.plan[o.Client] = append(g.plan[o.Client], o)
}

// nextName returns the name that the client's next operation will have.
func (g *generator) nextName(client int) string {
	return fmt.Sprintf("%s-%d", ClientName(client), len(g.plan[client]))
}

// addOperation adds a read or a write that includes key.
func (g *generator) addOperation(o lab.Operation, key string, fresh bool) {
	if g.Chance(g.reads) {
		single := Request{Kind: Read, Keys: []string{key}}
		r := pick(g, single, single, Request{Kind: Read, Keys: g.severalKeys(key)}, Request{Kind: List})
		// A watch waits where a page would be torn, so the operations that check liveness are no watches.
		if r.Kind == List && !fresh && o.At != g.Probe && len(g.plan[o.Client])%3 != 0 {
			r.Kind = Watch
		}
		if r.Kind == List && g.Consistency != "" {
			g.drawRange(&r)
		}
		if g.Revisions && g.Below(5) == 0 {
			r = g.drawDirectory()
		}
		slices.Sort(r.Keys)
		r.Fresh = fresh
		g.add(o, r)
		return
	}
	if key[0] == 'l' && o.Timeout < LongTimeout/4 { // the lease may stay held, so a wait need not succeed
		g.add(o, Request{Kind: Wait})
	}
	r := Request{Kind: Write, Fresh: fresh}
	keys := []string{key}
	name := g.nextName(o.Client)
	if g.Chance(g.transactions) {
		keys = g.severalKeys(key)
	}
	r.Changes = g.drawChanges(keys, name)
	if g.Chance(g.concerns) {
		r.Concern = pick(g, "majority", "majority", "all")
		if g.Local && g.Below(3) == 0 {
			r.Concern = "local"
		}
	}
	if g.Chance(g.ids) {
		r.ID = pick(g, AutoID, name)
	} else if r.mayBePlain() && g.Below(3) > 0 {
		r.Plain = r.Concern != ""
		r.Concern = cmp.Or(r.Concern, "1")
	}
	if r.ID == "" && len(g.plan[o.Client]) == 3 && o.At != g.Probe { // early, because it has no effect
		r.Garbled = true
		r.Once = true
	}
	g.add(o, r)
	if o.At != g.Probe && g.drawsLateCopy() {
		late := lab.Operation{Client: o.Client, At: o.At, Node: g.anyNode(), Timeout: g.Round}
		g.add(late, Request{Kind: Resend, Stream: true, Aside: true, Once: true})
	}
	if r.ID != name || !g.Chance(g.resends) {
		return
	}
	o.Node = g.anyNode()
	if g.Below(4) == 0 { // the same idempotency key with other changes
		changes := make([]oracle.Change, len(keys))
		for i, key := range keys {
			changes[i] = g.drawChange(key, g.nextName(o.Client), i > 0)
		}
		g.add(o, Request{Kind: Write, ID: name, Changes: changes, Fresh: fresh})
	} else {
		g.add(o, Request{Kind: Resend, ID: name, Reversed: g.reverses && len(keys) > 1, Fresh: fresh || g.Below(4) == 0})
	}
}

// drawChanges returns a change of each key. Some transactions have only values and deletions, so that they can be plain.
func (g *generator) drawChanges(keys []string, name string) (changes []oracle.Change) {
	defer func(resets, conditions netsim.Ratio) { g.resets, g.conditions = resets, conditions }(g.resets, g.conditions)
	if len(keys) > 1 && g.Below(4) == 0 {
		g.resets, g.conditions = g.drawPercentage(100), g.drawPercentage(0)
	}
	for i, key := range keys {
		changes = append(changes, g.drawChange(key, name, i > 0))
	}
	return changes
}

// severalKeys returns key and one or two others.
func (g *generator) severalKeys(key string) []string {
	keys := []string{key}
	for size := 2 + int(g.Below(maxTransactionKeys-1)); len(keys) < size; {
		if other := pick(g, g.keys...); !slices.Contains(keys, other) {
			keys = append(keys, other)
		}
	}
	return keys
}

// drawChange returns a change of a key, for the operation with the given name. If optional is true, it may be a mere
// check.
func (g *generator) drawChange(key, name string, optional bool) oracle.Change {
	c := g.drawBasicChange(key, name, optional)
	if slices.Contains(g.stringKeys, key) {
		g.useString(&c, name)
	}
	if g.Revisions {
		g.addRevisionOptions(&c, name)
	}
	return c
}

func (g *generator) drawBasicChange(key, name string, optional bool) oracle.Change {
	c := oracle.Change{Key: key}
	ttl := time.Duration(1+g.Below(maxTTL)) * time.Second
	if key[0] == 'l' {
		guard := oracle.Change{Key: key, If: oracle.IfLease}
		acquire := oracle.Change{Key: key, Action: oracle.Acquire, Value: strconv.Quote(name), TTL: ttl}
		renew := oracle.Change{Key: key, Action: oracle.Put, If: oracle.IfValue, TTL: ttl}
		release := oracle.Change{Key: key, Action: oracle.Delete, If: pick(g, oracle.IfValue, oracle.IfValue, oracle.Always)}
		if optional {
			return pick(g, guard, guard, acquire, release)
		}
		return pick(g, acquire, acquire, renew, release)
	}
	if g.Chance(g.conditions) {
		c.If = pick(g, oracle.IfValue, oracle.IfValue, oracle.IfAbsent, oracle.IfPresent)
		if optional && g.Below(2) == 0 {
			return c
		}
	}
	keeps := g.touches.Num != 0 && g.Chance(g.touches)
	if keeps && g.Below(2) == 0 {
		c.Action = oracle.Touch
		c.TTL = ttl
		return c
	}
	reset := keeps || g.Chance(g.resets) || g.additions[key] == oracle.MaxAdditions
	switch {
	case reset && g.Below(4) == 0:
		c.Action = oracle.Delete
	case reset && key[0] == 's':
		c.Action = oracle.Put
		c.Value = oracle.InitialSetValue(name)
	case reset:
		g.puts[key]++
		c.Action = oracle.Put
		c.Value = fmt.Sprint(oracle.NthCounterPutValue(g.puts[key]))
	case key[0] == 's' && g.Below(4) == 0:
		c.Action = oracle.Remove
	case key[0] == 's':
		c.Action = oracle.Insert
		c.Value = strconv.Quote(name)
	default:
		amount := oracle.NthAdditionAmount(g.additions[key])
		g.additions[key]++
		c.Action = oracle.Add
		c.Value = fmt.Sprint(amount)
		if c.If == oracle.Always && g.Chance(g.conditions) {
			c.Max = oracle.NthCounterPutValue(int(g.Below(uint64(g.puts[key]+2)))) + pick(g, amount, 2*amount)
		}
	}
	if c.Action == oracle.Put && g.Chance(g.expiries) || !reset && g.Chance(g.windows) {
		c.TTL = ttl
		c.Refresh = !reset && g.Below(3) == 0
	}
	c.KeepTTL = keeps && c.Action == oracle.Put
	return c
}
