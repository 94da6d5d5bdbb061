package core

// Probe is a coverage probe: it names a rare event in the machine, and so shows which paths a run has exercised. The
// comment on each constant describes what the node does. A reference to a section of SPEC.md, such as §6, also applies
// to the following constants that have none.
type Probe string

// The coverage probes for reads, writes and replication.
const (
	ProbeBadMAC                Probe = "token.bad_mac"                  // rejects a token that its cluster did not issue (§6)
	ProbeFormLifeChanged       Probe = "form.life_changed_after_pledge" // casts a new bootstrap vote because a listed incarnation ended (§4)
	ProbeForwardDuplicate      Probe = "forward.duplicate_rejected"     // ignores a forwarded write that has already run (§9)
	ProbeForwardTooOld         Probe = "forward.counter_too_old"        // ignores a forwarded write too old to deduplicate
	ProbeReplyEarlierLife      Probe = "forward.reply_to_earlier_life"  // drops a reply addressed to an earlier incarnation
	ProbeReplyUnexpected       Probe = "forward.reply_unexpected"       // drops a reply that matches no forwarded request
	ProbeForwardRetried        Probe = "forward.read_tried_elsewhere"   // retries a read at another owner
	ProbeForwardUnknown        Probe = "forward.outcome_unknown"        // gives up on a forwarded write that may have run
	ProbeForwardWaiting        Probe = "forward.waiting_notice"         // notifies the sender that its request is waiting
	ProbeShardDown             Probe = "forward.shard_down"             // finds no owner that is up
	ProbeParked                Probe = "wait.parked"                    // parks a request until a dependency arrives (§7)
	ProbeParkedTwice           Probe = "wait.parked_for_another_dot"    // parks a request again, for its next dependency
	ProbeUnsatisfied           Probe = "wait.unsatisfied"               // times out a parked request
	ProbeOverloaded            Probe = "wait.overloaded"                // rejects a request because too many are waiting
	ProbeProxied               Probe = "read.proxied"                   // also sends a waiting read to another replica
	ProbeProxyUncovered        Probe = "read.proxy_uncovered"           // learns that the other replica lacks the dependency too
	ProbeStreamGap             Probe = "stream.gap"                     // receives a batch out of order (§8)
	ProbeStreamRepeated        Probe = "stream.repeated"                // receives a duplicate batch
	ProbeStreamHeld            Probe = "stream.held_for_context"        // receives a write before its dependencies
	ProbeStreamOverflow        Probe = "stream.buffer_full"             // receives a batch that does not fit the stream's buffer
	ProbeSlotSet               Probe = "repl.slotset_mismatch"          // receives a batch, pull or part with the wrong slots or epoch
	ProbePullOverwritten       Probe = "pull.overwritten_dependency"    // receives a newer version instead of the write that it pulled
	ProbePullRestarted         Probe = "pull.source_restarted"          // restarts a transfer because the source restarted
	ProbePullOtherSource       Probe = "import.source_changed"          // restarts a transfer from another source
	ProbeInstallCovered        Probe = "install.skipped_covered"        // installs a transfer with versions that it already has
	ProbeInstallOvertaken      Probe = "install.version_beyond_vector"  // extends a transfer because the source received newer versions
	ProbeClockFloor            Probe = "hlc.floor_above_wall"           // gives a write a timestamp ahead of its wall clock
	ProbeConcurrentResolved    Probe = "lww.concurrent_loser_dropped"   // applies a write that loses to a concurrent one
	ProbeForeignMessage        Probe = "message.foreign_or_stale"       // drops a message for another cluster or incarnation (§30)
	ProbePeerDown              Probe = "view.peer_down"                 // suspects that a member is down (§4)
	ProbePeerDeaf              Probe = "view.peer_deaf"                 // learns that a member cannot hear it, even through relays
	ProbeRelayed               Probe = "message.relayed"                // passes on a message between two other members
	ProbePeerReturned          Probe = "view.peer_returned"             // hears from that member again
	ProbeRollback              Probe = "rid.rollback_detected"          // learns that its disk lost durable data (§8)
	ProbeReplicaRepaired       Probe = "verify.repaired"                // repairs keys that differ from the copy of a sibling (§8)
	ProbeImportSuperseded      Probe = "restore.newer_version_kept"     // skips an import because it has a newer version (§27)
	ProbeImportFailed          Probe = "restore.tried_again"            // retries an import with an unknown outcome or without an owner
	ProbeConfirming            Probe = "write.waits_for_copies"         // holds a response until the write concern is met (§7)
	ProbeUnconfirmed           Probe = "write.unconfirmed"              // gives up on a write concern
	ProbeCollected             Probe = "tombstone.dropped"              // drops tombstones (§18)
	ProbeCopyWithheld          Probe = "copy.withheld"                  // withholds a transfer until the requester has the watermark
	ProbeCopySplit             Probe = "copy.split"                     // leaves some slots of a large transfer to the next one (§8)
	ProbeExpired               Probe = "key.expired"                    // removes expired values (§19)
	ProbeForwardLate           Probe = "forward.late"                   // returns a late forwarded write to its sender (§9)
	ProbeClockOff              Probe = "clock.wrong"                    // uses the time of the other members instead of its own (§17)
	ProbeConditionUnmet        Probe = "condition.unmet"                // rejects a write because its condition fails (§22)
	ProbeConditionAnew         Probe = "condition.written_anew"         // no longer reached
	ProbeConditionUnknown      Probe = "condition.outcome_unknown"      // has logged a command, and does not know whether it was committed
	ProbeConditionHandedOn     Probe = "condition.handed_on"            // passes a command to the leader of the shard's log
	ProbeConditionQueued       Probe = "condition.queued"               // puts a request in a key's contention queue
	ProbeTurnMissed            Probe = "condition.turn_missed"          // drains a contention queue because a client missed its turn
	ProbeMandateSought         Probe = "mandate.sought"                 // campaigns in a shard's log
	ProbeMandateLost           Probe = "mandate.lost"                   // stops leading a shard's log
	ProbeLeadershipTransferred Probe = "mandate.transferred"            // passes its leadership to another voter
	ProbeMandateLevel          Probe = "mandate.owners_level"           // reports the seal of a closed log
	ProbeMandateForeign        Probe = "mandate.of_other_owners"        // drops a message for a log that is sealed or unknown
)

// The coverage probes for changes of membership and slot ownership.
const (
	ProbeTokenNewer            Probe = "token.newer_epoch"                   // holds a request until it has a newer configuration (§15)
	ProbeForwardMoved          Probe = "forward.moved"                       // rejects a forwarded request for a slot that it does not own (§15)
	ProbeSlotsDropped          Probe = "slot.dropped"                        // drops slots (§14)
	ProbeStreamEnded           Probe = "stream.ended"                        // stops following a replication stream (§13)
	ProbeStartedEmpty          Probe = "slot.started_from_what_is_left"      // serves slots of which no node has a complete copy (§13)
	ProbeConfigurationHanded   Probe = "configuration.handed"                // sends its configuration to a member with an older one (§11)
	ProbeJoined                Probe = "view.joined"                         // joins an existing cluster (§12)
	ProbeExcluded              Probe = "view.deleted_node_knows"             // learns that it was deleted
	ProbeStartedOver           Probe = "view.started_over"                   // starts over as a new incarnation
	ProbeElsewhere             Probe = "view.belongs_to_another_store"       // has the records of a different cluster than its peers
	ProbeNoMajority            Probe = "administration.no_majority"          // responds "no majority" (§16)
	ProbeAdministrationUnknown Probe = "administration.outcome_unknown"      // responds "outcome unknown" (§16)
	ProbeProposedByPeer        Probe = "log.proposed_by_peer"                // knows no leader, and has a member propose its report (§11)
	ProbeReshardGivenUp        Probe = "reshard.given_up"                    // as leader, proposes to roll back a reshard (§14)
	ProbeLeaverSilent          Probe = "view.leaver_silent"                  // proposes to remove a silent leaving member without handover (§12)
	ProbeLeaverRedundant       Probe = "view.leaver_redundant"               // proposes to remove a leaving member although a down owner lags
	ProbeTokenNewerAtOwner     Probe = "token.newer_epoch_at_old_owner"      // holds a request for a newer epoch although it owns the slot (§15)
	ProbeUnawareOwner          Probe = "write.after_switch_by_unaware_owner" // receives a write from an owner that missed the switch (§14)
	ProbeEndedLife             Probe = "message.of_ended_life"               // drops a message from an ended incarnation (§13)
	ProbeHeldDropped           Probe = "stream.held_writes_dropped"          // drops the buffered writes of a stream (§13)
	ProbeCopyVoided            Probe = "copy.voided_by_epoch"                // restarts a transfer because the epoch changed
	ProbeFinalRaised           Probe = "rid.final_raised_by_late_sibling"    // is missing a reported write of a dead replica id (§13)
	ProbeAmnesiacVoter         Probe = "raft.amnesiac_voter"                 // receives a join request that replaces a Raft voter (§11)
)

// The coverage probes for idempotent writes and transactions.
const (
	ProbeWriteRepeated  Probe = "write.repeated"       // retries an idempotent write or a decision whose outcome is unknown (§23)
	ProbeWriteReplayed  Probe = "write.replayed"       // replays the first response to an idempotent write (§23)
	ProbeKeyLocked      Probe = "joint.key_locked"     // blocks a decided write on an intent on its key (§24)
	ProbeJointAgain     Probe = "joint.attempt_again"  // begins a second attempt at a transaction
	ProbeJointAlone     Probe = "joint.without_quorum" // begins an attempt of a plain transaction
	ProbeJointFenced    Probe = "joint.fenced"         // learns that the owners have aborted its attempt
	ProbeJointRecovered Probe = "joint.recovered"      // tries to resolve an intent or a decision that has stayed open
	ProbeIntentMet      Probe = "joint.intent_met"     // blocks a request on the decision of an intent that it depends on
	ProbeIntentHelped   Probe = "joint.intent_helped"  // reads the value of a committed intent
)

// The coverage probes for a full or hanging disk.
const (
	ProbeFull          Probe = "disk.full"           // has run out of disk space (§3)
	ProbeFullRefused   Probe = "disk.full_refused"   // rejects a write or admin request because its disk or every owner's is full
	ProbeFullAvoided   Probe = "disk.full_avoided"   // forwards a write to another owner because one is full (§9)
	ProbeFullForwarded Probe = "disk.full_forwarded" // receives a forwarded write while full: outcome unknown
	ProbeDiskHangs     Probe = "disk.hangs"          // becomes read-only because its disk hangs (§3)
)

// Probes returns all probes, in order of declaration, in a new slice. Metrics use it to show probes that were never
// reached.
func Probes() []Probe {
	return []Probe{
		ProbeBadMAC, ProbeFormLifeChanged, ProbeForwardDuplicate,
		ProbeForwardTooOld, ProbeReplyEarlierLife, ProbeReplyUnexpected, ProbeForwardRetried,
		ProbeForwardUnknown, ProbeForwardWaiting, ProbeShardDown, ProbeParked, ProbeParkedTwice,
		ProbeUnsatisfied, ProbeOverloaded, ProbeProxied, ProbeProxyUncovered, ProbeStreamGap,
		ProbeStreamRepeated, ProbeStreamHeld, ProbeStreamOverflow, ProbeSlotSet, ProbePullOverwritten,
		ProbePullRestarted, ProbePullOtherSource, ProbeInstallCovered, ProbeInstallOvertaken,
		ProbeClockFloor, ProbeConcurrentResolved, ProbeForeignMessage, ProbePeerDown, ProbePeerDeaf, ProbeRelayed, ProbePeerReturned,
		ProbeRollback, ProbeReplicaRepaired, ProbeImportSuperseded, ProbeImportFailed, ProbeConfirming, ProbeUnconfirmed, ProbeCollected, ProbeCopyWithheld, ProbeCopySplit, ProbeExpired, ProbeForwardLate, ProbeClockOff,
		ProbeConditionUnmet, ProbeConditionAnew, ProbeConditionUnknown, ProbeConditionHandedOn, ProbeConditionQueued, ProbeTurnMissed,
		ProbeMandateSought, ProbeMandateLost, ProbeLeadershipTransferred, ProbeMandateLevel, ProbeMandateForeign,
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
