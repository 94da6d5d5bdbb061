package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// An empty disk does not prove that a member's data is lost: its volume may only be missing. An incarnation that has
// been replaced never returns, so a node replaces one only if the shard is known to keep its commands without it (§12).

// checksVolumes reports whether this node must allow for a data directory that is missing or outdated.
func (c *Config) checksVolumes() bool { return !c.Volatile }

// acceptsLossOf reports whether the data of an incarnation may be given up, even if it is the only copy.
func (c *Config) acceptsLossOf(incarnation view.IncarnationID) bool {
	return !c.checksVolumes() || slices.Contains(c.AcceptedLosses, uint64(incarnation))
}

// AcceptLoss adds an incarnation to Config.AcceptedLosses. It lets a simulator do so without a restart. Recordings do
// not include its effect.
func (m *Machine) AcceptLoss(incarnation view.IncarnationID) {
	m.acceptLoss(incarnation)
}

func (e *nodeEnv) acceptLoss(incarnation view.IncarnationID) {
	if !e.config.acceptsLossOf(incarnation) {
		e.config.AcceptedLosses = append(slices.Clip(e.config.AcceptedLosses), uint64(incarnation))
	}
}

// replacementGate decides whether a joining node may replace the incarnation that its cluster has at its address.
type replacementGate struct {
	responders map[string]view.IncarnationID // by address: the sender of the last Welcome; zero if it had no cluster
	obstacle   Problem                       // why the node must wait; zero if it need not
	since      time.Duration                 // when it began to wait
}

// noteResponse records a response to a Hello of this incarnation.
func (g *replacementGate) noteResponse(from view.IncarnationID, welcome *wire.Welcome) {
	if g.responders == nil {
		g.responders = make(map[string]view.IncarnationID)
	}
	if !welcome.Formed {
		from = 0
	}
	g.responders[welcome.Address] = from
}

// hasResponded reports whether a member has responded with its data since this incarnation began.
func (g *replacementGate) hasResponded(m *view.Member) bool {
	return m.Life != 0 && g.responders[m.Address] == m.Life
}

func (g *replacementGate) isClosed() bool { return g.obstacle.Kind != "" }

// survey returns the knowledge of a node that is at the address of the incarnation former.
func (g *replacementGate) survey(c *view.Configuration, former view.IncarnationID) volumeSurvey {
	return volumeSurvey{c, func(member int) volumeState {
		m := &c.Members[member]
		_, isRunning := g.responders[m.Address]
		switch {
		case g.hasResponded(m):
			return volumePresent
		case m.Life != 0 && (isRunning || m.Life == former):
			return volumeMissing
		default:
			return volumeUnknown
		}
	}}
}

// update decides whether the incarnation former of c may be replaced.
func (g *replacementGate) update(c *view.Configuration, former view.IncarnationID, config *Config, now time.Duration) {
	if !g.isClosed() {
		g.since = now
	}
	g.obstacle, _ = g.survey(c, former).obstacle(former, config)
}

type volumeState uint8

const (
	volumeUnknown volumeState = iota
	volumePresent             // the member is running
	volumeMissing             // another incarnation is running at its address
)

// volumeSurvey is a node's knowledge of the volumes of the members.
type volumeSurvey struct {
	*view.Configuration
	stateOf func(member int) volumeState
}

// obstacle returns the reason why the incarnation former may not be replaced, if there is one.
func (s volumeSurvey) obstacle(former view.IncarnationID, config *Config) (p Problem, ok bool) {
	hasData := func(id view.IncarnationID) bool { return s.stateOf(s.MemberOf(id)) == volumePresent }
	log := s.LogAtRiskWithout(former, hasData)
	if log == nil || config.acceptsLossOf(former) {
		return Problem{}, false
	}
	return Problem{Kind: ProblemVolumeMissing, Shard: log.Shard, Text: s.describe(log)}, true
}

// lacksMostVoters reports whether so many volumes are known to be missing that the configuration log cannot continue.
func (s volumeSurvey) lacksMostVoters() bool {
	var members, missing int
	for i := range s.Members {
		if s.IsProxy(i) {
			continue
		}
		members++
		if s.stateOf(i) == volumeMissing {
			missing++
		}
	}
	return members <= consensus.MaxVoters && 2*missing > members
}

// describe returns the cause and the remedy of the wait for the voters of log.
func (s volumeSurvey) describe(log *view.ShardLog) string {
	var empty, silent, ids []string
	for i := range s.Members {
		switch m := &s.Members[i]; {
		case !slices.Contains(log.Voters, m.Life):
		case s.stateOf(i) == volumeMissing:
			empty = append(empty, m.Address)
			ids = append(ids, fmt.Sprintf("%016x", uint64(m.Life)))
		case s.stateOf(i) == volumeUnknown:
			silent = append(silent, m.Address)
		}
	}
	text := fmt.Sprintf("Shard %s may need the data that is missing at %s", log.Shard, strings.Join(empty, ", "))
	if len(silent) > 0 {
		text += ", unless it hears from " + strings.Join(silent, ", ")
	}
	text += ". Start each node with its volume. "
	if s.lacksMostVoters() {
		return text + "Otherwise too many have lost their data: stop all nodes and run kvnode recover"
	}
	return text + "To give up the writes that only the missing volumes hold, restart their nodes with ACCEPT_DATA_LOSS=" +
		strings.Join(ids, ",")
}

// The gate of a joining node judges one configuration, and its request may arrive after others have ended more voters.
// So the leader appends a replacement that loses entries only if the joining node has judged the epoch that it applies to.

// mayReplace reports whether this node may propose to replace former, for a request of the given epoch.
func (l *configLog) mayReplace(former view.IncarnationID, epoch uint64) bool {
	if !l.IsLeader() || l.committed == nil || !l.config.checksVolumes() {
		return true
	}
	c := l.committed
	status := l.Status()
	for index := status.Applied + 1; index <= status.Last; index++ {
		data, _ := l.Entry(index)
		r := codec.NewReader(data)
		if entry := view.ReadEntry(&r); r.Close() == nil {
			c, _ = c.Apply(index, entry)
		}
	}
	return c.Epoch == epoch || c.LogAtRiskWithout(former, view.AnyMember) == nil
}

// admitsForwarded is mayReplace for the proposal of a follower, which does not show the epoch of the request.
func (l *configLog) admitsForwarded(proposal []byte) bool {
	r := codec.NewReader(proposal)
	enter, ok := view.ReadEntry(&r).(view.Enter)
	return !ok || l.mayReplace(enter.Instead, 0)
}
