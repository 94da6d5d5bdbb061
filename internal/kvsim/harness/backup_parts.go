package harness

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// With Cluster.RestoresParts, each initial member has a numbered part of a snapshot. In most seeds, the operator has
// made a mistake with one of them, and either restores that part again or accepts the result.

// The ids of the snapshot, and of an earlier one of the same cluster.
const (
	rightBackup = 1
	wrongBackup = 2
)

// partMistake is the operator's mistake in one seed.
type partMistake struct {
	server   int             // -1 if there is no mistake
	part     view.BackupPart // the wrong part of that server
	at       netsim.Time     // when the operator reacts
	accepted bool            // the reaction is to accept the restore, instead of restoring the server again
}

// hasParts reports whether the imports identify their backup, which an earlier configuration cannot record.
func (s *Cluster) hasParts() bool { return s.RestoresParts && !s.Upgrades }

func (s *Cluster) rightPart(server int) view.BackupPart {
	return view.BackupPart{Backup: view.Backup{ID: rightBackup, Source: 1}, Index: server + 1, Count: s.NumInitialMembers()}
}

func (s *Cluster) chooseMistake(seed netsim.Seed) partMistake {
	draw := seed.Stream("wrong part")
	if !s.hasParts() || s.restartsInTurns(seed) || s.FewFaults || s.NumInitialMembers() < 3 || draw.Below(3) == 0 { // the reaction is a fault
		return partMistake{server: -1}
	}
	latest := cmp.Or(s.LatestPartRemedy, s.ChaosEnd/2)
	m := partMistake{server: int(draw.Below(uint64(s.NumInitialMembers()))), at: draw.Between(3*second, latest), accepted: draw.Below(2) == 0}
	switch m.part = s.rightPart(m.server); draw.Below(3) {
	case 0:
		m.part.Index = m.part.Index%m.part.Count + 1
	case 1:
		m.part.Backup.ID = wrongBackup
	default:
		m.part.Count *= 2
	}
	return m
}

// partRemedyFaults generates the operator's reaction: a new disk for the server with the wrong part, or restarts with
// the setting that accepts the restore.
func partRemedyFaults(s *Cluster, seed netsim.Seed) (schedule netsim.Schedule) {
	switch m := s.chooseMistake(seed); {
	case m.server < 0:
	case m.accepted:
		turn := min(second, s.ChaosEnd/2/netsim.Time(s.NumInitialMembers()))
		for node := range s.NumInitialMembers() { // all of them, since some may be down or removed
			schedule = append(schedule, netsim.Fault{Kind: netsim.Crash, Nodes: netsim.Nodes(netsim.NodeID(node)), At: m.at + netsim.Time(node)*turn, For: 100 * milli})
		}
	default:
		schedule = append(schedule, netsim.Fault{Kind: netsim.Wipe, Nodes: netsim.Nodes(netsim.NodeID(m.server)), At: m.at, For: 100 * milli})
	}
	return schedule
}

// partOf returns the part that the restored disk of an initial member has.
func (r *Run) partOf(server int) view.BackupPart {
	if m := r.Cluster.chooseMistake(r.Seed); m.server == server && !r.Impact.EverRestoredAgain.Has(netsim.NodeID(server)) {
		return m.part
	}
	return r.Cluster.rightPart(server)
}

// acceptedRestores returns core.Config.AcceptedRestores for a node that starts now.
func (r *Run) acceptedRestores() []uint64 {
	if m := r.Cluster.chooseMistake(r.Seed); m.accepted && r.World != nil && r.World.Now() >= m.at {
		return []uint64{rightBackup, wrongBackup}
	}
	return nil
}

// ServerWithWrongPart returns the server whose wrong part the operator has neither replaced nor accepted, or -1.
func (r *Run) ServerWithWrongPart() int {
	if !r.Cluster.hasParts() {
		return -1
	}
	m := r.Cluster.chooseMistake(r.Seed)
	if m.server < 0 || len(r.BackupOf(m.server)) == 0 || r.partOf(m.server) != m.part || r.acceptedRestores() != nil {
		return -1
	}
	return m.server
}
