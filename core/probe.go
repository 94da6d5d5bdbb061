package core

// Probe names a rare situation that the machine met: evidence of what a run has covered.
// The comment beside each constant says what the node does, with the section of SPEC.md.
type Probe string

// The probes of the data plane.
const (
	ProbeBadMAC             Probe = "token.bad_mac"                  // refuses a token that its store did not make (§6)
	ProbeFormLifeChanged    Probe = "form.life_changed_after_pledge" // pledges another founding, as a listed life has ended (§4)
	ProbeForwardDuplicate   Probe = "forward.duplicate_rejected"     // ignores a forward that has run already (§9)
	ProbeForwardTooOld      Probe = "forward.counter_too_old"        // ignores a forward that may have run
	ProbeReplyEarlierLife   Probe = "forward.reply_to_earlier_life"  // drops a reply to an earlier life of its own
	ProbeReplyUnexpected    Probe = "forward.reply_unexpected"       // drops a reply for which no forward is pending
	ProbeForwardRetried     Probe = "forward.read_tried_elsewhere"   // forwards a read to another owner
	ProbeForwardUnknown     Probe = "forward.outcome_unknown"        // gives up a forwarded write that may have run
	ProbeForwardWaiting     Probe = "forward.waiting_notice"         // tells the sender that a forward waits
	ProbeShardDown          Probe = "forward.shard_down"             // knows no owner that is up
	ProbeParked             Probe = "wait.parked"                    // lets a request wait for a dependency (§7)
	ProbeParkedTwice        Probe = "wait.parked_for_another_dot"    // lets a request wait again, for its next dependency
	ProbeUnsatisfied        Probe = "wait.unsatisfied"               // answers a waiting request at its time-out
	ProbeOverloaded         Probe = "wait.overloaded"                // refuses a request because too many wait
	ProbeProxied            Probe = "read.proxied"                   // asks a sibling to answer a waiting read
	ProbeProxyUncovered     Probe = "read.proxy_uncovered"           // hears that this sibling lacks the dependency too
	ProbeStreamGap          Probe = "stream.gap"                     // gets a batch too early (§8)
	ProbeStreamRepeated     Probe = "stream.repeated"                // gets a batch again
	ProbeStreamHeld         Probe = "stream.held_for_context"        // gets a write before its dependencies
	ProbeStreamOverflow     Probe = "stream.buffer_full"             // gets a batch that does not fit the stream's buffer
	ProbeSlotSet            Probe = "repl.slotset_mismatch"          // gets a batch, pull or copy of unusable slots or epoch
	ProbePullOverwritten    Probe = "pull.overwritten_dependency"    // gets newer state for a write that is overwritten everywhere
	ProbePullRestarted      Probe = "pull.source_restarted"          // starts a copy again, as its source has restarted
	ProbePullOtherSource    Probe = "import.source_changed"          // starts a copy again from another source
	ProbeInstallCovered     Probe = "install.skipped_covered"        // installs a copy with versions that it has already
	ProbeInstallOvertaken   Probe = "install.version_beyond_vector"  // continues a copy, as the source got newer versions meanwhile
	ProbeClockFloor         Probe = "hlc.floor_above_wall"           // dates a write later than its own clock
	ProbeConcurrentResolved Probe = "lww.concurrent_loser_dropped"   // applies a write that loses against a concurrent one
	ProbeForeignMessage     Probe = "message.foreign_or_stale"       // drops a message for another store or life (§11)
	ProbePeerDown           Probe = "view.peer_down"                 // suspects that a member is down (§4)
	ProbePeerReturned       Probe = "view.peer_returned"             // hears from that member again
	ProbeRollback           Probe = "rid.rollback_detected"          // learns that its disk lost durable data (§8)
	ProbeImportSuperseded   Probe = "restore.newer_version_kept"     // skips an import, as it has a newer version (§27)
	ProbeImportFailed       Probe = "restore.tried_again"            // repeats an import with unknown outcome, or without an owner
	ProbeConfirming         Probe = "write.waits_for_copies"         // holds a write's answer until more replicas have it (§7)
	ProbeUnconfirmed        Probe = "write.unconfirmed"              // gives that up
	ProbeCollected          Probe = "tombstone.dropped"              // drops tombstones (§29)
	ProbeCopyWithheld       Probe = "copy.withheld"                  // withholds a copy until the requester has the watermark
	ProbeCopySplit          Probe = "copy.split"                     // leaves some slots of a large copy to the next one (§8)
	ProbeExpired            Probe = "key.expired"                    // removes expired values (§30)
	ProbeForwardLate        Probe = "forward.late"                   // does not make a forwarded write that is late (§9)
	ProbeClockOff           Probe = "clock.wrong"                    // uses the time of the other members instead of its own (§31)
	ProbeConditionUnmet     Probe = "condition.unmet"                // does not make a write, as its condition fails (§34)
	ProbeConditionAnew      Probe = "condition.written_anew"         // writes a key's version again, so that it lasts
	ProbeConditionUnknown   Probe = "condition.outcome_unknown"      // has made a conditional write that no quorum confirmed
	ProbeConditionHandedOn  Probe = "condition.handed_on"            // passes a conditional write to the leaseholder
	ProbeConditionQueued    Probe = "condition.queued"               // holds an answer back, as the clients of a contended key get turns
	ProbeTurnMissed         Probe = "condition.turn_missed"          // answers all that are queued, as a client has not used its turn
	ProbeMandateSought      Probe = "mandate.sought"                 // asks for the lease on conditional writes
	ProbeMandateLost        Probe = "mandate.lost"                   // loses that lease
	ProbeMandateLevel       Probe = "mandate.owners_level"           // is in sync after a change of owners, and votes
	ProbeMandateForeign     Probe = "mandate.of_other_owners"        // drops a lease message that names other owners
)

// The probes of the configuration: who belongs to the store, and who owns what.
const (
	ProbeTokenNewer            Probe = "token.newer_epoch"                   // holds a request until it has a newer configuration (§22)
	ProbeForwardMoved          Probe = "forward.moved"                       // does not run a forward for a slot that it does not own (§22)
	ProbeSlotsDropped          Probe = "slot.dropped"                        // gives up slots (§21)
	ProbeStreamEnded           Probe = "stream.ended"                        // receives fewer streams than before (§20)
	ProbeStartedEmpty          Probe = "slot.started_from_what_is_left"      // starts slots of which no node has a full copy (§20)
	ProbeConfigurationHanded   Probe = "configuration.handed"                // sends its configuration to a member with an older one (§18)
	ProbeJoined                Probe = "view.joined"                         // joins an existing store (§19)
	ProbeExcluded              Probe = "view.deleted_node_knows"             // learns that it was deleted
	ProbeStartedOver           Probe = "view.started_over"                   // starts over as a new life
	ProbeElsewhere             Probe = "view.belongs_to_another_store"       // has the records of another store than its peers
	ProbeNoMajority            Probe = "administration.no_majority"          // answers "no majority" (§23)
	ProbeAdministrationUnknown Probe = "administration.outcome_unknown"      // answers "outcome unknown" (§23)
	ProbeProposedByPeer        Probe = "log.proposed_by_peer"                // is outside the log, and has a member propose its report (§18)
	ProbeReshardGivenUp        Probe = "reshard.given_up"                    // as leader, asks to roll a reshard back (§21)
	ProbeLeaverSilent          Probe = "view.leaver_silent"                  // asks to delete a silent leaving member without handover (§19)
	ProbeLeaverRedundant       Probe = "view.leaver_redundant"               // asks to delete a leaving member though a down owner lags
	ProbeTokenNewerAtOwner     Probe = "token.newer_epoch_at_old_owner"      // does so although it owns the slot in its own configuration
	ProbeUnawareOwner          Probe = "write.after_switch_by_unaware_owner" // gets a write from an owner that missed the switch (§21)
	ProbeEndedLife             Probe = "message.of_ended_life"               // drops a message from an ended life (§20)
	ProbeHeldDropped           Probe = "stream.held_writes_dropped"          // drops the buffered writes of a stream (§20)
	ProbeCopyVoided            Probe = "copy.voided_by_epoch"                // starts a copy again, as the configuration has changed
	ProbeFinalRaised           Probe = "rid.final_raised_by_late_sibling"    // lacks a reported write of a dead replica id (§20)
	ProbeAmnesiacVoter         Probe = "raft.amnesiac_voter"                 // is asked to enter a life that replaces a voter (§18)
)

// The probes of writes with ids, and of several keys.
const (
	ProbeWriteRepeated  Probe = "write.repeated"       // asks again for a write with an id, or a decision, whose outcome is unknown (§36)
	ProbeWriteReplayed  Probe = "write.replayed"       // gives the first answer to a write with an id (§36)
	ProbeKeyLocked      Probe = "joint.key_locked"     // has a decided write wait for an intent on its key (§37)
	ProbeJointAgain     Probe = "joint.attempt_again"  // begins a second attempt at a write of several keys
	ProbeJointAlone     Probe = "joint.without_quorum" // goes on with such a write without quorums
	ProbeJointFenced    Probe = "joint.fenced"         // learns that the owners have given its attempt up
	ProbeJointRecovered Probe = "joint.recovered"      // tries to end an intent or a decision that has stayed open
	ProbeIntentMet      Probe = "joint.intent_met"     // has a request wait for the decision on an intent that it follows
	ProbeIntentHelped   Probe = "joint.intent_helped"  // writes the key of a commit for a reader
)

// The probes of a disk without room.
const (
	ProbeFull          Probe = "disk.full"           // has run out of room for records (§3)
	ProbeFullRefused   Probe = "disk.full_refused"   // refuses a write or change, as it or every owner has no room
	ProbeFullAvoided   Probe = "disk.full_avoided"   // forwards a write to another owner, as one has no room (§9)
	ProbeFullForwarded Probe = "disk.full_forwarded" // gets a forwarded write without room: outcome unknown
	ProbeDiskHangs     Probe = "disk.hangs"          // continues without its disk, which makes no progress (§3)
)

// Probes are all of the above, in that order, in a slice of the caller's own: so that figures can
// show a situation that was never met as well.
func Probes() []Probe {
	return []Probe{
		ProbeBadMAC, ProbeFormLifeChanged, ProbeForwardDuplicate,
		ProbeForwardTooOld, ProbeReplyEarlierLife, ProbeReplyUnexpected, ProbeForwardRetried,
		ProbeForwardUnknown, ProbeForwardWaiting, ProbeShardDown, ProbeParked, ProbeParkedTwice,
		ProbeUnsatisfied, ProbeOverloaded, ProbeProxied, ProbeProxyUncovered, ProbeStreamGap,
		ProbeStreamRepeated, ProbeStreamHeld, ProbeStreamOverflow, ProbeSlotSet, ProbePullOverwritten,
		ProbePullRestarted, ProbePullOtherSource, ProbeInstallCovered, ProbeInstallOvertaken,
		ProbeClockFloor, ProbeConcurrentResolved, ProbeForeignMessage, ProbePeerDown, ProbePeerReturned,
		ProbeRollback, ProbeImportSuperseded, ProbeImportFailed, ProbeConfirming, ProbeUnconfirmed, ProbeCollected, ProbeCopyWithheld, ProbeCopySplit, ProbeExpired, ProbeForwardLate, ProbeClockOff,
		ProbeConditionUnmet, ProbeConditionAnew, ProbeConditionUnknown, ProbeConditionHandedOn, ProbeConditionQueued, ProbeTurnMissed,
		ProbeMandateSought, ProbeMandateLost, ProbeMandateLevel, ProbeMandateForeign,
		ProbeTokenNewer, ProbeForwardMoved, ProbeSlotsDropped, ProbeStreamEnded, ProbeStartedEmpty,
		ProbeConfigurationHanded, ProbeJoined, ProbeExcluded, ProbeStartedOver, ProbeElsewhere, ProbeNoMajority,
		ProbeAdministrationUnknown, ProbeProposedByPeer, ProbeReshardGivenUp, ProbeLeaverSilent, ProbeLeaverRedundant,
		ProbeTokenNewerAtOwner, ProbeUnawareOwner,
		ProbeEndedLife, ProbeHeldDropped, ProbeCopyVoided, ProbeFinalRaised, ProbeAmnesiacVoter,
		ProbeWriteRepeated, ProbeWriteReplayed, ProbeKeyLocked, ProbeJointAgain, ProbeJointAlone, ProbeJointFenced, ProbeJointRecovered,
		ProbeIntentMet, ProbeIntentHelped,
		ProbeFull, ProbeFullRefused, ProbeFullAvoided, ProbeFullForwarded, ProbeDiskHangs,
	}
}
