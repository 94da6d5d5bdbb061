package workload

import (
	"math/bits"
	"slices"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// addContendedRound adds a round in which one client resets a key with a plain write, while the others send commands
// for it.
func (g *generator) addContendedRound(key string, start netsim.Time) {
	defer func(resets, conditions netsim.Ratio) { g.resets, g.conditions = resets, conditions }(g.resets, g.conditions)
	// A command on another key comes first, so that a fault at the start of the round hits an active leader.
	first := lab.Operation{At: start - 150*netsim.Millisecond, Node: g.anyNode(), Timeout: LongTimeout / 8}
	g.add(first, Request{Kind: Write, Changes: []oracle.Change{g.drawChange(g.severalKeys(key)[1], g.nextName(0), false)}, ID: g.nextName(0)})
	conditions, writer, spread := g.drawPercentage(0, 100), int(g.Below(Clients)), pick(g, 40*netsim.Millisecond, 200*netsim.Millisecond)
	for client := range Clients {
		o := lab.Operation{Client: client, At: start + g.Between(0, spread), Node: g.anyNode(), Timeout: LongTimeout * 3 / 4}
		write := func(id, concern string) {
			g.add(o, Request{Kind: Write, Changes: []oracle.Change{g.drawChange(key, g.nextName(client), false)}, ID: id, Concern: concern})
		}
		if client != writer && g.Below(3) == 0 {
			continue
		}
		g.resets, g.conditions = g.drawPercentage(0), conditions
		if client != writer || conditions.Num == 0 {
			write(AutoID, "")
		}
		if client == writer {
			g.resets, g.conditions = g.drawPercentage(100), g.drawPercentage(0)
			write("", pick(g, "", "majority", "majority"))
		} else if g.Below(2) == 0 {
			write(AutoID, "")
		}
		g.add(o, Request{Kind: Read, Keys: []string{key}})
	}
}

// addSplitRound adds a round with clients on both sides of a fault. The first client writes keys through a healthy
// node. Each other client sends one command for one of those keys to a failing node, does not retry, and then reads the
// key. Either plain resets meet conditional commands, or both sides send updates with idempotency keys.
func (g *generator) addSplitRound(start netsim.Time) {
	defer func(resets, conditions netsim.Ratio) { g.resets, g.conditions = resets, conditions }(g.resets, g.conditions)
	write := func(o lab.Operation, key string, resets, conditions uint32, r Request) {
		g.resets, g.conditions = g.drawPercentage(resets), g.drawPercentage(conditions)
		r.Kind, r.Changes = Write, []oracle.Change{g.drawChange(key, g.nextName(o.Client), false)}
		g.add(o, r)
	}
	failing := bits.TrailingZeros64(uint64(g.Failing))
	healthy := (failing + 1 + int(g.Below(uint64(g.Nodes-1)))) % g.Nodes
	for g.Failing.Has(netsim.NodeID(healthy)) {
		healthy = (healthy + 1) % g.Nodes
	}
	// A command comes first, so that the fault hits an active leader.
	write(lab.Operation{Client: 1, At: start - 150*netsim.Millisecond, Node: failing, Timeout: LongTimeout / 8}, "l0", 0, 0, Request{Once: true})
	keys, updates := Keys()[1:], g.Below(4) == 0
	for client, first := 1, int(g.Below(uint64(len(keys)))); client < Clients; client++ {
		key := keys[(first+client)%len(keys)]
		inside := lab.Operation{At: start, Node: healthy, Timeout: LongTimeout * 3 / 4}
		outside := lab.Operation{Client: client, At: start + netsim.Time(client)*g.Between(0, 120*netsim.Millisecond), Node: failing, Timeout: inside.Timeout}
		if updates {
			write(inside, key, 0, 0, Request{ID: AutoID, Fresh: true})
			write(outside, key, 0, 0, Request{ID: AutoID, Once: true, Fresh: true})
		} else {
			write(inside, key, 100, 0, Request{Concern: pick(g, "", "majority", "majority"), Fresh: true})
			write(outside, key, 50, 100, Request{Once: true, Fresh: g.Below(2) == 0})
		}
		g.add(outside, Request{Kind: Read, Keys: []string{key}, Once: true})
	}
}

// addForkRound adds a round in which some clients keep writing a key of their own, while the others keep reading all
// these keys. Two readers must not see the writes in different orders.
func (g *generator) addForkRound(start netsim.Time, avoided netsim.NodeSet) {
	defer func(resets, conditions netsim.Ratio) { g.resets, g.conditions = resets, conditions }(g.resets, g.conditions)
	g.resets, g.conditions = g.drawPercentage(80), g.drawPercentage(0)
	keys, first := g.severalKeys(pick(g, g.keys...)), int(g.Below(Clients))
	slices.Sort(keys)
	for i := range Clients {
		o := lab.Operation{Client: (first + i) % Clients, At: start + g.Between(0, 10*netsim.Millisecond), Node: g.drawNode(avoided), Timeout: LongTimeout}
		for range 3 {
			if i < len(keys) {
				g.add(o, Request{Kind: Write, Changes: []oracle.Change{g.drawChange(keys[i], g.nextName(o.Client), false)}})
			} else {
				read := Request{Kind: Read, Keys: keys}
				g.add(o, pick(g, read, read, read, Request{Kind: List}))
			}
		}
	}
}

// addGuardedRound adds a round in which one client acquires the lease, and then renews or releases it, while the others
// write under it in parallel, like the threads of its holder.
func (g *generator) addGuardedRound(start netsim.Time) {
	const lease = "l0"
	holder, ttl := int(g.Below(Clients)), time.Duration(1+g.Below(maxTTL))*time.Second
	for client := range Clients {
		o := lab.Operation{Client: client, At: start, Node: g.anyNode(), Timeout: LongTimeout}
		write := func(changes ...oracle.Change) { g.add(o, Request{Kind: Write, Changes: changes}) }
		if client == holder {
			write(oracle.Change{Key: lease, Action: oracle.Acquire, Value: strconv.Quote(g.nextName(client)), TTL: ttl})
			o.At += g.Round/3 + g.Between(0, g.Round/8)
			renew := oracle.Change{Key: lease, Action: oracle.Put, If: oracle.IfValue, TTL: ttl}
			write(renew)
			write(pick(g, renew, oracle.Change{Key: lease, Action: oracle.Touch, If: oracle.IfLease, TTL: ttl}, oracle.Change{Key: lease, Action: oracle.Delete, If: oracle.IfValue}))
			continue
		}
		o.At += g.Round / 4
		g.add(o, Request{Kind: Read, Keys: []string{lease}})
		for range 2 {
			write(oracle.Change{Key: lease, If: oracle.IfLease}, g.drawChange(pick(g, Keys()[1:]...), g.nextName(client), false))
		}
	}
}
