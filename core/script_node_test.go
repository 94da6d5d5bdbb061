package core_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// cluster nodes=N shards=S [relays] [preferred=a,b] [LIMIT=VALUE …]: starts N nodes at once and lets
// them bootstrap; N may be 0. With relays, messages follow the routes that the nodes choose. Without it, they always
// take the direct link, so that a cut or a hold cannot be bypassed. preferred lists the nodes of the region that
// should lead.
func (s *script) cmdCluster(d directive) {
	s.reset(d.t, d.number("nodes"), d.number("shards"), d.limits())
	s.splitsTransfers = d.number("chunk-bytes") != 0
	s.relays = d.has("relays")
	if len(s.names) == 0 {
		return
	}
	s.cluster.advance(time.Second)
	s.out.Reset()
	for _, shard := range s.configuration().Shards {
		var members []string
		for i, m := range shard.Members {
			members = append(members, fmt.Sprintf("%s (replica %d)", s.configuration().Members[m].Address, shard.Replicas[i]))
		}
		s.print("shard %s: %s\n", shard.ID, strings.Join(members, ", "))
	}
	for _, name := range s.names {
		if o := s.nodes[name].machine.NotServingReason(); o != "" {
			s.print("%s: %s\n", name, o)
		}
	}
}

// limits parses the options that set fields of core.Config. Nodes keep tombstones unless the word collects is given.
func (d directive) limits() func(*core.Config) {
	return func(c *core.Config) {
		c.MaxWaiting = d.number("max-waiting")
		c.MaxWaitingBytes = d.number("max-waiting-bytes")
		c.MaxBuffered = d.number("max-buffered")
		c.MaxBufferedSize = d.number("max-buffered-size")
		c.MaxSetBytes = d.number("max-set-bytes")
		c.ChunkBytes = d.number("chunk-bytes")
		c.DependencyWait = d.duration(d.option("dependency-wait"))
		c.Limits.Executed = d.number("forwards-remembered")
		c.Limits.Replies = d.number("replies-kept")
		c.Limits.Counters = d.number("forwards-reserved")
		c.Limits.AdminRequests = d.number("max-administrative")
		c.Limits.Changes = d.number("changes-looked")
		c.Limits.Tombstones = d.number("tombstones-looked")
		c.Limits.Intents = d.number("intents")
		c.Limits.Contended = d.number("contended")
		c.Limits.TermWrites = d.number("term-writes")
		c.Limits.FullMesh = d.number("full-mesh")
		c.CopyPause = d.duration(d.option("copy-pause"))
		c.Volatile = d.has("volatile")
		c.KeepTombstones = !d.has("collects")
		if preferred := d.option("preferred"); preferred != "" {
			c.Location.Region, c.LeaderRegion = "west", "east"
			if slices.Contains(strings.Split(preferred, ","), c.Address) {
				c.Location.Region = "east"
			}
		}
	}
}

// boot NODE view=a,b,c [shards=S] [manual]: starts one node with an empty disk; with manual, the disk syncs only on
// request.
func (s *script) cmdBoot(d directive) {
	name := d.word(0)
	config := core.Config{Address: name, View: strings.Split(d.option("view"), ","), ShardCount: d.number("shards")}
	d.limits()(&config)
	s.splitsTransfers = s.splitsTransfers || config.ChunkBytes != 0
	if !slices.Contains(s.names, name) {
		s.names = append(s.names, name)
		slices.Sort(s.names)
	}
	s.nodes[name] = &node{name: name, config: config, manual: d.has("manual")}
	s.cluster.boot(name, nil, 0)
}

// crash NODE…: kills nodes; records that were not synced are lost.
func (s *script) cmdCrash(d directive) {
	for _, name := range d.words() {
		n := s.nodes[name]
		if lost := len(n.log) - int(n.durable); lost > 0 {
			s.print("%s loses %d log positions\n", name, lost)
		}
		s.cluster.crash(name)
	}
}

// restart NODE… [former] [lose=N] [view=a,b,c] [shards=S] [address=a] [loss=accepted] [expect=NODE]: boots from the
// records on disk. With lose, the disk has lost its last N durable positions. With former, the node gets back the disk
// that was wiped. For loss and expect, see wipe.
func (s *script) cmdRestart(d directive) {
	for _, name := range d.words() {
		if name == "former" {
			continue
		}
		n := s.nodes[name]
		s.configureVolumeChecks(d, name)
		if d.has("former") {
			n.log, n.durable = n.before, core.Position(len(n.before))
		}
		if d.option("view") != "" {
			n.config.View = strings.Split(d.option("view"), ",")
		}
		if d.option("shards") != "" {
			n.config.ShardCount = d.number("shards")
		}
		if d.option("address") != "" {
			n.config.Address = d.option("address")
		}
		n.durable -= core.Position(d.number("lose"))
		n.log = n.log[:n.durable]
		s.cluster.restart(name)
	}
}

// wipe NODE… [view=a,b,c] [loss=accepted] [expect=NODE]: boots with an empty disk, as a new incarnation. With loss, the
// operator accepts the loss of the member's data. With expect, the node may belong only to the cluster of that node.
func (s *script) cmdWipe(d directive) {
	for _, name := range d.words() {
		s.configureVolumeChecks(d, name)
		if d.option("view") != "" {
			s.nodes[name].config.View = strings.Split(d.option("view"), ",")
		}
		s.cluster.wipe(name)
	}
}

// configureVolumeChecks applies the options loss and expect to the settings of a node.
func (s *script) configureVolumeChecks(d directive, name string) {
	config := &s.nodes[name].config
	if other := d.option("expect"); other != "" {
		config.ExpectedCluster = uint64(s.nodes[other].machine.Configuration().Cluster)
	}
	for _, n := range s.nodes {
		if d.option("loss") != "accepted" || n.machine == nil {
			continue
		}
		if c := n.machine.Configuration(); c != nil && c.MemberAt(name) >= 0 {
			config.AcceptedLosses = append(config.AcceptedLosses, uint64(c.Members[c.MemberAt(name)].Life))
		}
	}
}

// disk NODE manual|auto|slow=300ms: sets whether records become durable only through sync, at once, or in syncs that
// each take some time.
func (s *script) cmdDisk(d directive) {
	n := s.nodes[d.word(0)]
	n.manual, n.syncTime = d.has("manual"), d.duration(d.option("slow"))
}

// full NODE…: fills the disk.
func (s *script) cmdFull(d directive) { s.setFull(d, true) }

// memory short|full|free NODE…: sets the memory pressure.
func (s *script) cmdMemory(d directive) {
	words := d.words()
	state := map[string]core.MemoryPressure{"free": core.MemoryFree, "short": core.MemoryShort, "full": core.MemoryFull}[words[0]]
	for _, name := range words[1:] {
		s.nodes[name].memory = state
	}
}

// space short|scarce|free NODE…: sets the disk pressure.
func (s *script) cmdSpace(d directive) {
	words := d.words()
	for _, name := range words[1:] {
		s.nodes[name].space = map[string]core.DiskPressure{"free": core.DiskFree, "short": core.DiskShort, "scarce": core.DiskScarce}[words[0]]
		s.step(name, core.Input{Kind: core.InputWake})
	}
}

// room NODE…: frees space on the disk.
func (s *script) cmdRoom(d directive) { s.setFull(d, false) }

func (s *script) setFull(d directive, full bool) {
	for _, name := range d.words() {
		s.nodes[name].full = full
		s.step(name, core.Input{Kind: core.InputWake})
	}
}

// sync NODE…: makes everything written so far durable.
func (s *script) cmdSync(d directive) {
	for _, name := range d.words() {
		s.cluster.sync(name)
	}
}

// clock NODE -10s: sets the offset of a node's wall clock.
func (s *script) cmdClock(d directive) { s.nodes[d.word(0)].skew = d.duration(d.word(1)) }

// advance 3s: advances time.
func (s *script) cmdAdvance(d directive) { s.cluster.advance(d.duration(d.word(0))) }

// await LABEL: advances time until a request has its response, for at most a minute. await NODE epoch=N waits until
// the node has that epoch, and await leader until the log has a leader.
func (s *script) cmdAwait(d directive) {
	word := d.word(0)
	for range 600 {
		switch _, answered := s.replies[s.ids[word]]; {
		case d.option("epoch") != "":
			if c := s.nodes[word].machine.Configuration(); c != nil && c.Epoch >= uint64(d.number("epoch")) {
				return
			}
		case word == "leader":
			if s.leader() != "" {
				return
			}
		case answered:
			return
		}
		s.cluster.advance(100 * time.Millisecond)
	}
	s.print("nothing happens within a minute\n")
}

// pause NODE: stops a node from waking or receiving; messages to it stay in flight.
func (s *script) cmdPause(d directive) { s.nodes[d.word(0)].paused = true }

// resume NODE: wakes a paused node, which then receives its messages.
func (s *script) cmdResume(d directive) {
	s.nodes[d.word(0)].paused = false
	s.step(d.word(0), core.Input{Kind: core.InputWake})
}

// eject NODE as=LABEL: crashes a node and removes its disk.
func (s *script) cmdEject(d directive) {
	s.cluster.crash(d.word(0))
	kept := *s.nodes[d.word(0)]
	s.ejected[d.option("as")] = &kept
}

// insert NODE LABEL [view=a,b,c]: boots a node with a disk ejected from any node.
func (s *script) cmdInsert(d directive) {
	name, disk := d.word(0), s.ejected[d.word(1)]
	if d.option("view") != "" {
		s.nodes[name].config.View = strings.Split(d.option("view"), ",")
	}
	s.cluster.boot(name, disk.log, disk.durable)
}
