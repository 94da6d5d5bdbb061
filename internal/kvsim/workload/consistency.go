package workload

import (
	"slices"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Consistency says which consistency settings the clients of a run use. With the zero value they have none, and send
// only explicit options.
type Consistency string

// The values of Consistency.
const (
	Strong      Consistency = "strong" // every call is strong
	AllSettings Consistency = "all"    // clients and calls are strong, default or available
)

// A setting gives a request the options that the real clients send under one consistency setting.
type setting func(r *Request)

func strongSetting(r *Request) {
	if r.Kind == Watch { // there is no strong watch
		r.Kind, r.Keys = Read, Keys()
	}
	r.Quorum = r.Kind == Read || r.Kind == List || r.Kind == Write
}

func defaultSetting(r *Request) {
	r.Default = r.canFallBack()
}

func availableSetting(r *Request) {
	if r.ID == AutoID && !r.Quorum && !oracle.NeedsQuorum(r.Changes) && !isPlainReset(r.Changes) {
		r.ID, r.Stream = "", false
	}
}

// applySettings gives each client a consistency setting, which some of its calls override.
func (g *generator) applySettings() {
	all := []setting{strongSetting, defaultSetting, availableSetting}
	settings := all[:1]
	if g.Consistency == AllSettings {
		settings = pick(g, all, all, all[:2])
	}
	generatesKeys := g.drawPercentage(50, 100, 100) // the other calls are like those of curl
	for client := range Clients {
		own, planned := pick(g, settings...), g.plan[client]
		for i := range planned {
			r := planned[i].Request.(Request)
			if r.Concern == "1" {
				r.Concern = ""
			}
			if r.Kind == Write && r.ID == "" && !r.Garbled && g.Chance(generatesKeys) {
				r.ID = AutoID
			}
			r.Stream = r.Stream || r.ID == AutoID
			pick(g, own, own, own, pick(g, settings...))(&r)
			planned[i].Request = r
		}
	}
}

// addForkRound adds a round in which some clients keep writing a key of their own, while the others keep reading all
// these keys. Two readers must not see the writes in different orders.
func (g *generator) addForkRound(start netsim.Time) {
	defer func(resets, conditions netsim.Ratio) { g.resets, g.conditions = resets, conditions }(g.resets, g.conditions)
	g.resets, g.conditions = g.drawPercentage(80), g.drawPercentage(0)
	keys, first := g.severalKeys(pick(g, Keys()[1:]...)), int(g.Below(Clients))
	slices.Sort(keys)
	for i := range Clients {
		o := lab.Operation{Client: (first + i) % Clients, At: start + g.Between(0, 10*netsim.Millisecond), Node: int(g.Below(uint64(g.Nodes))), Timeout: LongTimeout}
		for range 3 {
			if i < len(keys) {
				g.add(o, Request{Kind: Write, Changes: []oracle.Change{g.drawChange(keys[i], g.nextName(o.Client), false)}})
			} else {
				g.add(o, Request{Kind: Read, Keys: keys})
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
		o := lab.Operation{Client: client, At: start, Node: int(g.Below(uint64(g.Nodes))), Timeout: LongTimeout}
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
