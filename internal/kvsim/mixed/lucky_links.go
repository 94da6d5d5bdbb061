package mixed

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// luckyIntervals is for how many heartbeat intervals a lossy link must lose no heartbeat to pass for a repaired one (§4).
const luckyIntervals = 8

// streak is a period in which the network delivered every heartbeat on a direct link.
type streak struct{ began, ended netsim.Time }

// heartbeatStreaks holds the streaks of each link, by sender and receiver.
type heartbeatStreaks map[[2]int][]streak

// recordHeartbeat extends or begins a streak if s has just received a direct heartbeat.
func (r *run) recordHeartbeat(s *harness.Server) {
	if r.Received == nil || r.Received.Route != nil {
		return
	}
	if _, ok := r.Received.Body.(*wire.Heartbeat); !ok {
		return
	}
	link, now := [2]int{r.Known.ServerOf(r.Received.From), s.Index}, r.World.Now()
	all := r.streaks[link]
	if last := len(all) - 1; last >= 0 && now-all[last].ended < netsim.Time(s.Settings.HeartbeatInterval)*7/4 {
		all[last].ended = now
	} else if link[0] >= 0 {
		harness.SetMapEntry(&r.streaks, link, append(all, streak{now, now}))
	}
}

// hasLuckyLink reports whether random loss on a link within the shard of one of keys has spared so many heartbeats in a
// row that, at some time between from and to, no failure detector could distinguish it from a good link.
func (r *run) hasLuckyLink(keys []string, from, to netsim.Time) bool {
	c := r.layoutAt(to)
	for i := range r.faults {
		f := &r.faults[i]
		if f.Effect.Kind != netsim.Loss {
			continue
		}
		for link, all := range r.streaks {
			sender, receiver := c.MemberAt(r.Names[link[0]]), c.MemberAt(r.Names[link[1]])
			if sender < 0 || receiver < 0 || c.Members[sender].Shard != c.Members[receiver].Shard ||
				!f.Effect.Nodes.Has(r.hostOf(link[0])) || !f.Effect.Peers.Has(r.hostOf(link[1])) {
				continue
			}
			isInShard := func(key string) bool { return c.Layout.Owner(shard.SlotOf(key)) == c.Members[sender].Shard }
			if slices.ContainsFunc(keys, isInShard) && slices.ContainsFunc(all, func(s streak) bool {
				ended := min(s.ended, f.Ended, to)
				return ended > from && ended-max(s.began, f.Began) >= luckyIntervals*netsim.Time(r.Servers[link[1]].Settings.HeartbeatInterval)
			}) {
				return true
			}
		}
	}
	return false
}
