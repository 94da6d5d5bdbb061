package view

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
)

// LifeID is the former name of IncarnationID.
//
// Deprecated: use IncarnationID.
type LifeID = IncarnationID

// Founder is the former name of InitialMember.
//
// Deprecated: use InitialMember.
type Founder = InitialMember

// Founding is the former name of BootstrapProposal.
//
// Deprecated: use BootstrapProposal.
type Founding = BootstrapProposal

// AppendFounding is the former name of AppendBootstrapProposal.
//
// Deprecated: use AppendBootstrapProposal.
func AppendFounding(buf []byte, p BootstrapProposal) []byte { return AppendBootstrapProposal(buf, p) }

// ReadFounding is the former name of ReadBootstrapProposal.
//
// Deprecated: use ReadBootstrapProposal.
func ReadFounding(r *codec.Reader) BootstrapProposal { return ReadBootstrapProposal(r) }

// Found is the former name of InitialConfiguration.
//
// Deprecated: use InitialConfiguration.
func Found(p BootstrapProposal) *Configuration { return InitialConfiguration(p) }

// News is the former name of DescribeChanges.
//
// Deprecated: use DescribeChanges.
func News(old, next *Configuration) []string { return DescribeChanges(old, next) }

// Excuse is the former name of ExtendDeadlines.
//
// Deprecated: use ExtendDeadlines.
func (d *Detector) Excuse(now time.Duration) { d.ExtendDeadlines(now) }

// Extent is the former name of FinalSeqInSlots.
//
// Deprecated: use FinalSeqInSlots.
type Extent = FinalSeqInSlots

// Final is the former name of FinalSeq.
//
// Deprecated: use FinalSeq.
func (a *Assignment) Final(slot shard.Slot) uint64 { return a.FinalSeq(slot) }

// Need is the former name of RequiredSeq.
//
// Deprecated: use RequiredSeq.
func (c *Configuration) Need(slot shard.Slot, dot causal.Dot) uint64 { return c.RequiredSeq(slot, dot) }

// Wanted is the former name of AwaitedReports.
//
// Deprecated: use AwaitedReports.
type Wanted = AwaitedReports

// Awaits is the former name of ReportsAwaitedFrom.
//
// Deprecated: use ReportsAwaitedFrom.
func (c *Configuration) Awaits(incarnation IncarnationID, have causal.Coverage) (w AwaitedReports) {
	return c.ReportsAwaitedFrom(incarnation, have)
}

// Key is the former name of SecretShare.
//
// Deprecated: use SecretShare.
type Key = SecretShare

// Settled is the former name of AllReplicasServing.
//
// Deprecated: use AllReplicasServing.
func (c *Configuration) Settled() bool { return c.AllReplicasServing() }

// Trim is the former name of RemoveRetiredReplicas.
//
// Deprecated: use RemoveRetiredReplicas.
func (c *Configuration) Trim(vector causal.Vector, epoch uint64) causal.Vector {
	return c.RemoveRetiredReplicas(vector, epoch)
}

// ReadHeading is the former name of ReadClusterIDAndIndex.
//
// Deprecated: use ReadClusterIDAndIndex.
func ReadHeading(r *codec.Reader) (cluster token.ClusterID, index uint64) {
	return ReadClusterIDAndIndex(r)
}

// Following is the former name of InheritFrom.
//
// Deprecated: use InheritFrom.
func (d *Detector) Following(old *Detector, before []int) *Detector {
	return d.InheritFrom(old, before)
}

// Heard is the former name of MarkHeardFrom.
//
// Deprecated: use MarkHeardFrom.
func (d *Detector) Heard(member int, now time.Duration) (returned bool) {
	return d.MarkHeardFrom(member, now)
}

// Expire is the former name of MarkSilentMembersDown.
//
// Deprecated: use MarkSilentMembersDown.
func (d *Detector) Expire(self int, now time.Duration, buf []int) []int {
	return d.MarkSilentMembersDown(self, now, buf)
}

// WaitsFor is the former name of NodesDelayingRemoval.
//
// Deprecated: use NodesDelayingRemoval.
func (c *Configuration) WaitsFor(leaver IncarnationID) (incarnations []IncarnationID) {
	return c.NodesDelayingRemoval(leaver)
}

// Redundant is the former name of IsLeavingMemberReplicated.
//
// Deprecated: use IsLeavingMemberReplicated.
func (c *Configuration) Redundant(leaver IncarnationID, absent []IncarnationID) bool {
	return c.IsLeavingMemberReplicated(leaver, absent)
}

// ServedWithout is the former name of AreSlotsServedWithout.
//
// Deprecated: use AreSlotsServedWithout.
func (c *Configuration) ServedWithout(leaver IncarnationID, absent []IncarnationID) bool {
	return c.AreSlotsServedWithout(leaver, absent)
}

// Reported is the former name of ReportedProgress.
//
// Deprecated: use ReportedProgress.
type Reported = ReportedProgress

// ReportedIn is the former name of LastReportEpoch.
//
// Deprecated: use LastReportEpoch.
func (c *Configuration) ReportedIn(incarnation IncarnationID) uint64 {
	return c.LastReportEpoch(incarnation)
}

// Prepared is the former name of PreparedMemberCount.
//
// Deprecated: use PreparedMemberCount.
func (c *Configuration) Prepared() (count int) { return c.PreparedMemberCount() }

// Unseat is the former name of VoterRemoved.
//
// Deprecated: use VoterRemoved.
type Unseat = VoterRemoved

// Stage is the former name of AssignmentStage.
//
// Deprecated: use AssignmentStage.
type Stage = AssignmentStage

// PlanEviction returns the next entry toward the eviction of a member, or the reason why there is none.
//
// Deprecated: use PlanNext.
func (c *Configuration) PlanEviction(incarnation IncarnationID, down []IncarnationID) (next Entry, obstacle string) {
	return c.planEviction(incarnation, down)
}

// PlanSubstitute returns the entry that fills a vacancy with a spare, or nil.
//
// Deprecated: use PlanNext.
func (c *Configuration) PlanSubstitute(place Vacancy, down []IncarnationID) Entry {
	return c.planSubstitute(place, down)
}
