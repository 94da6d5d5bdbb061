package kvsim

import (
	"errors"
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// What an owner tells of its keys costs it time, and the network. So it tells what is wanted, and nobody has to ask in vain.

// partHasWhatIsWanted: a part has no more keys than its page may. One of changes has what the other one does not know, as far as a step may
// look. Who waits for a change gets one, unless that takes long, or the owner stops.
func partHasWhatIsWanted(r *run, o *observation) error {
	part, err := wire.ReadPart(o.response.Value)
	if err != nil {
		return err
	}
	since, keys, fresh := o.question.Since, 0, 0
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		keys++
		if since == nil {
			continue
		}
		w := r.shadow.lookup(e.Dot)
		switch {
		case !since.Vector.Covers(e.Dot) && !r.shadow.newest.Retired(e.Dot.Replica, since.Epoch):
			fresh++
		case w != nil && r.expires(w) <= since.Expired:
			return fmt.Errorf("%s is told of %s, %s, and has known that", r.names[o.server.index], e.Key, e.Dot)
		}
	}
	most := o.server.settings.Limits.Changes
	switch {
	case since == nil && keys > r.plan[o.number].Count:
		return fmt.Errorf("a part has %s, and the page is to have %d at most", words.Counted(keys, "key"), r.plan[o.number].Count)
	case most != 0 && fresh > most && len(o.question.Keys) == 0:
		return fmt.Errorf("a part tells of %s that have changed, and a step may look at %d", words.Counted(fresh, "key"), most)
	case since != nil && since.Wait && keys == 0 && part.Last && o.waited < netsim.Time(o.server.settings.DependencyWait)/4 &&
		!r.answererStops(o.server):
		return fmt.Errorf("%s waits for a change, and is told too early that there is none", r.names[o.server.index])
	}
	return nil
}

// refusesRightly: what a node says of others when it refuses something is true. All run the same release.
func refusesRightly(r *run, o *observation) error {
	s := o.server
	for i := range r.output.Replies {
		reason := r.output.Replies[i].Reason
		if strings.Contains(reason, "runs an earlier release") && strings.Contains(reason, "update it") {
			return errors.New("a node is said to run an earlier release, and does not: " + reason)
		}
		if _, passed := r.receivedReply(); passed || s.adopted == nil || !strings.Contains(reason, "no other node can list") {
			continue
		}
		at := s.adopted.Shard(r.output.Replies[i].Shard)
		for _, member := range at.Serving {
			if s.adopted.Members[member].Life != s.life && s.machine.Up(member) {
				return fmt.Errorf("%s is up and has not been asked: %s", s.adopted.Members[member].Address, reason)
			}
		}
	}
	return nil
}
