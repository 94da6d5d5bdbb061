package view

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
)

// The versions of the encoding. A configuration has the lowest one that suffices.
const (
	configurationVersion = 1
	shardLogsVersion     = 2 // adds MinRelease, UpgradedAt and Logs
	locationsVersion     = 3 // adds the locations of the members; used only if there are any
	restoringVersion     = 4 // adds Member.Restoring; used only while it is set
	partsVersion         = 5 // adds the parts of backups, and evictions and substitutions; used only if there are any
	hostsVersion         = 6 // adds the hosts of the members, and the history of losses; used only if there are any
	replicaCountVersion  = 7 // adds ReplicaCount and Member.Draining; used only if there is a count
	lastBackupVersion    = 8 // adds LastBackup; used only if there is one
)

func (c *Configuration) encodingVersion() byte {
	switch {
	case c.LastBackup != 0:
		return lastBackupVersion
	case c.ReplicaCount > 0:
		return replicaCountVersion
	case c.HasHosts(), !c.losses.isEmpty():
		return hostsVersion
	case len(c.restores) > 0 || c.hasReplacements():
		return partsVersion
	case c.RestoringMember() != "":
		return restoringVersion
	case c.HasLocations():
		return locationsVersion
	case c.MinRelease != 0:
		return shardLogsVersion
	}
	return configurationVersion
}

// AppendConfiguration appends the canonical encoding of c, for log snapshots and for peers. The encoding has
// everything that Apply depends on, including the cluster's secret.
func AppendConfiguration(buf []byte, c *Configuration) []byte {
	version := c.encodingVersion()
	buf = append(buf, version)
	buf = codec.AppendFixed64(buf, uint64(c.Cluster))
	buf = codec.AppendUint(buf, c.Index)
	buf = append(buf, c.Secret[:]...)
	buf = codec.AppendUint(buf, c.Epoch)
	buf = codec.AppendUint(buf, uint64(len(c.Members)))
	for i := range c.Members {
		buf = appendMember(buf, &c.Members[i])
	}
	buf = appendIncarnations(buf, c.Ended)
	buf = shard.AppendLayout(buf, c.Layout)
	buf = codec.AppendBool(buf, c.Target != nil)
	if c.Target != nil {
		buf = shard.AppendLayout(buf, c.Target)
	}
	buf = appendReshard(buf, &c.Reshard)
	buf = codec.AppendUint(buf, uint64(len(c.Assignments)))
	for i := range c.Assignments {
		buf = appendAssignment(buf, &c.Assignments[i])
	}
	buf = codec.AppendUint(buf, uint64(len(c.Retirements)))
	for _, r := range c.Retirements {
		buf = codec.AppendUint(buf, uint64(r.Replica))
		buf = codec.AppendUint(buf, r.Epoch)
	}
	buf = codec.AppendUint(buf, uint64(c.NextReplica))
	buf = codec.AppendUint(buf, uint64(len(c.Reports)))
	for i := range c.Reports {
		r := &c.Reports[i]
		buf = codec.AppendFixed64(buf, uint64(r.Life))
		buf = codec.AppendUint(buf, r.Epoch)
		buf = causal.AppendCoverage(buf, r.Have)
	}
	buf = codec.AppendUint(buf, c.Rounds)
	if version == configurationVersion {
		return buf
	}
	buf = codec.AppendUint(codec.AppendUint(buf, uint64(c.MinRelease)), uint64(c.UpgradedAt))
	buf = codec.AppendUint(buf, uint64(len(c.Logs)))
	for i := range c.Logs {
		buf = appendShardLog(buf, &c.Logs[i])
	}
	for i := 0; version >= locationsVersion && i < len(c.Members); i++ {
		buf = AppendLocation(buf, c.Members[i].Location)
		if version >= restoringVersion {
			buf = codec.AppendBool(buf, c.Members[i].Restoring)
		}
	}
	if version >= partsVersion {
		buf = appendReplacements(appendRestores(buf, c), c)
	}
	for i := 0; version >= hostsVersion && i < len(c.Members); i++ {
		buf = codec.AppendString(buf, c.Members[i].Host)
	}
	if version >= hostsVersion {
		buf = appendLossHistory(buf, &c.losses)
	}
	if version >= replicaCountVersion {
		buf = appendReplicaCount(buf, c)
	}
	if version >= lastBackupVersion {
		buf = codec.AppendUint(buf, uint64(c.LastBackup))
	}
	return buf
}

func appendReplicaCount(buf []byte, c *Configuration) []byte {
	buf = codec.AppendUint(buf, uint64(c.ReplicaCount))
	for i := range c.Members {
		buf = codec.AppendBool(buf, c.Members[i].Draining)
	}
	return buf
}

func (c *Configuration) readReplicaCount(r *codec.Reader) {
	c.ReplicaCount = int(r.UintMax(MaxReplicaCount))
	for i := range c.Members {
		c.Members[i].Draining = r.Bool()
	}
}

// ReadClusterIDAndIndex reads the cluster id and the Index from the start of an encoded configuration. Both are zero if
// the reader has failed.
func ReadClusterIDAndIndex(r *codec.Reader) (cluster token.ClusterID, index uint64) {
	if version := r.Byte(); version < configurationVersion || version > lastBackupVersion {
		r.Fail()
	}
	cluster = token.ClusterID(r.Fixed64())
	index = r.Uint()
	if r.Err() != nil {
		return 0, 0
	}
	return cluster, index
}

// ReadConfiguration decodes the output of AppendConfiguration. It returns nil if the reader has failed.
func ReadConfiguration(r *codec.Reader) *Configuration {
	c := new(Configuration)
	header := *r
	c.Cluster, c.Index = ReadClusterIDAndIndex(r)
	copy(c.Secret[:], r.Raw(len(c.Secret)))
	c.Epoch = r.Uint()
	n := r.Count(1)
	for c.Members = makeSliceWithCappedCapacity[Member](n); n > 0 && r.Err() == nil; n-- {
		c.Members = append(c.Members, readMember(r))
	}
	c.Ended = readIncarnations(r)
	if r.Err() != nil {
		return nil
	}
	c.Layout = shard.ReadLayout(r)
	if r.Bool() {
		c.Target = shard.ReadLayout(r)
	}
	c.Reshard = readReshard(r)
	n = r.Count(1)
	for c.Assignments = makeSliceWithCappedCapacity[Assignment](n); n > 0 && r.Err() == nil; n-- {
		c.Assignments = append(c.Assignments, readAssignment(r))
	}
	for n := r.Count(2); n > 0; n-- {
		c.Retirements = append(c.Retirements, Retirement{Replica: readReplica(r), Epoch: r.Uint()})
	}
	c.NextReplica = readReplica(r)
	n = r.Count(8)
	for c.Reports = makeSliceWithCappedCapacity[ReportedProgress](n); n > 0 && r.Err() == nil; n-- {
		c.Reports = append(c.Reports, ReportedProgress{Life: IncarnationID(r.Fixed64()), Epoch: r.Uint(), Have: causal.ReadCoverage(r)})
	}
	version := header.Byte()
	c.Rounds = r.Uint()
	if version >= shardLogsVersion {
		c.MinRelease = readRelease(r)
		c.UpgradedAt = hlc.Time(r.Uint())
		if !c.HasShardLogs() {
			r.Fail()
		}
		for n := r.Count(8); n > 0 && r.Err() == nil; n-- {
			c.Logs = append(c.Logs, readShardLog(r))
		}
	}
	for i := 0; version >= locationsVersion && i < len(c.Members); i++ {
		c.Members[i].Location = ReadLocation(r)
		c.Members[i].Restoring = version >= restoringVersion && r.Bool()
	}
	if version >= partsVersion {
		c.readRestores(r)
		c.readReplacements(r)
	}
	for i := 0; version >= hostsVersion && i < len(c.Members); i++ {
		c.Members[i].Host = r.String()
	}
	if version >= hostsVersion {
		c.losses = readLossHistory(r)
	}
	if version >= replicaCountVersion {
		c.readReplicaCount(r)
	}
	if version >= lastBackupVersion {
		c.LastBackup = hlc.Time(r.Uint())
	}
	if r.Err() == nil && (!c.isConsistent() || version != c.encodingVersion()) {
		r.Fail()
	}
	if r.Err() != nil {
		return nil
	}
	c.Tokens = token.NewCodec(c.Cluster, c.Secret)
	c.computeDerivedFields()
	return c
}

// makeSliceWithCappedCapacity returns an empty slice for n elements that are about to be read. It caps the capacity, so
// that a hostile count cannot cause a large allocation.
func makeSliceWithCappedCapacity[T any](n int) []T { return make([]T, 0, min(n, 32)) }

// isConsistent reports whether all lists are sorted and all references are valid, which Apply relies on.
func (c *Configuration) isConsistent() bool {
	shards := c.Layout.Count()
	for i := range c.Assignments {
		a := &c.Assignments[i]
		hasBadShard := a.Shard == 0 || a.Stage != Closed && !a.Target && int(a.Shard) > shards
		if hasBadShard || a.Replica >= c.NextReplica || a.Target && c.Target == nil {
			return false
		}
	}
	for i := range c.Members {
		if incarnation := c.Members[i].Life; incarnation != 0 && (c.MemberOf(incarnation) != i || c.HasEnded(incarnation)) {
			return false
		}
	}
	for i := range c.Logs {
		if l := &c.Logs[i]; l.Replica >= c.NextReplica || c.searchAssignment(l.Replica) != &l.Assignment {
			return false
		}
	}
	return isStrictlyAscending(c.Logs, func(a, b *ShardLog) bool { return a.Replica < b.Replica }) &&
		c.areMembersOrdered() &&
		isStrictlyAscending(c.Assignments, func(a, b *Assignment) bool { return a.Replica < b.Replica }) &&
		isStrictlyAscending(c.Retirements, func(a, b *Retirement) bool { return a.Replica < b.Replica }) &&
		isStrictlyAscending(c.Reports, func(a, b *ReportedProgress) bool { return a.Life < b.Life }) &&
		(c.Target != nil) == (c.Reshard.Phase == Copying)
}

// isStrictlyAscending reports whether s is sorted by less and has no equal elements.
func isStrictlyAscending[T any](s []T, less func(a, b *T) bool) bool {
	for i := 1; i < len(s); i++ {
		if !less(&s[i-1], &s[i]) {
			return false
		}
	}
	return true
}

func appendMember(buf []byte, m *Member) []byte {
	buf = codec.AppendString(buf, m.Address)
	buf = codec.AppendFixed64(buf, uint64(m.Life))
	buf = codec.AppendUint(buf, m.Joined)
	buf = codec.AppendBool(buf, m.Leaving)
	buf = codec.AppendBool(buf, m.Unseated)
	buf = codec.AppendUint(buf, m.LastRequest)
	return appendOutcome(buf, m.LastOutcome)
}

func readMember(r *codec.Reader) Member {
	return Member{
		Address: r.String(), Life: IncarnationID(r.Fixed64()), Joined: r.Uint(), Leaving: r.Bool(), Unseated: r.Bool(),
		LastRequest: r.Uint(), LastOutcome: readOutcome(r),
	}
}

func appendReshard(buf []byte, s *Reshard) []byte {
	buf = append(buf, byte(s.Phase))
	buf = codec.AppendUint(buf, uint64(s.Count))
	buf = codec.AppendUint(buf, s.Started)
	buf = codec.AppendFixed64(buf, uint64(s.By))
	buf = codec.AppendUint(buf, s.Number)
	buf = codec.AppendUint(buf, uint64(s.Moves))
	return appendReplicas(buf, s.Require)
}

func readReshard(r *codec.Reader) Reshard {
	s := Reshard{
		Phase: Phase(r.Byte()), Count: int(r.UintMax(shard.MaxShards)), Started: r.Uint(), By: IncarnationID(r.Fixed64()),
		Number: r.Uint(), Moves: int(r.UintMax(shard.Slots)), Require: readReplicas(r),
	}
	if s.Phase > Aborted {
		r.Fail()
	}
	return s
}

func appendAssignment(buf []byte, a *Assignment) []byte {
	buf = codec.AppendUint(buf, uint64(a.Replica))
	buf = codec.AppendFixed64(buf, uint64(a.Life))
	buf = codec.AppendUint(buf, uint64(a.Shard))
	buf = shard.AppendSet(buf, &a.Slots)
	buf = codec.AppendUint(buf, a.Born)
	buf = append(buf, byte(a.Stage))
	buf = codec.AppendBool(buf, a.Target)
	buf = codec.AppendUint(buf, a.Since)
	buf = codec.AppendUint(buf, a.Claimed)
	buf = codec.AppendBool(buf, a.Dead)
	buf = codec.AppendUint(buf, a.Round)
	buf = codec.AppendBool(buf, a.Fixed)
	return appendFinals(buf, a.Finals)
}

func appendFinals(buf []byte, finals []FinalSeqInSlots) []byte {
	buf = codec.AppendUint(buf, uint64(len(finals)))
	for i := range finals {
		buf = shard.AppendSet(buf, &finals[i].Slots)
		buf = codec.AppendUint(buf, finals[i].Seq)
	}
	return buf
}

// readFinals decodes the finals of disjoint subsets of the slots open.
func readFinals(r *codec.Reader, open shard.Set) (finals []FinalSeqInSlots) {
	for n := r.Count(3); n > 0 && r.Err() == nil; n-- {
		e := FinalSeqInSlots{Slots: shard.ReadSet(r), Seq: r.Uint()}
		if e.Slots.IsEmpty() || !open.Contains(&e.Slots) || e.Seq == 0 || len(finals) > 0 && finals[len(finals)-1].Seq >= e.Seq {
			r.Fail()
		}
		open = open.Minus(&e.Slots)
		finals = append(finals, e)
	}
	return finals
}

func readAssignment(r *codec.Reader) Assignment {
	a := Assignment{
		Replica: readReplica(r), Life: IncarnationID(r.Fixed64()), Shard: shard.ID(r.UintMax(shard.MaxShards)), Slots: shard.ReadSet(r),
		Born: r.Uint(), Stage: AssignmentStage(r.Byte()), Target: r.Bool(), Since: r.Uint(), Claimed: r.Uint(),
		Dead: r.Bool(), Round: r.Uint(), Fixed: r.Bool(),
	}
	a.Finals = readFinals(r, a.Slots)
	ready := a.Stage == Learning || a.Stage == Prepared
	hasBadStage := a.Stage > Interim || a.Stage == Prepared && !a.Target || a.Target && !ready
	hasBadEnd := (a.Dead || a.Fixed) && a.Stage != Closed || len(a.Finals) > 0 && !a.Fixed
	if hasBadStage || hasBadEnd {
		r.Fail()
	}
	return a
}
