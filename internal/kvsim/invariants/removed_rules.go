package invariants

import (
	"slices"
	"strings"
)

// removedRules lists the rules of earlier releases that no longer exist. Capsules may still name them.
const removedRules = `
addition.counts_once addition.follows_all_before_it answer.has_what_it_depends_on answer.is_prompt bound.holds
change.goes_on change.is_refused_at_once change.outcome_is_known change.says_who_is_missing clock.is_sure_in_time
clock.jump_is_confirmed condition.is_judged_with_fresh_votes configuration.comes_to_rest
configuration.follows_from_its_log configuration.is_handed_on configuration.is_the_same_everywhere
count.is_that_of_a_replica counters.come_in_blocks crash.keeps_its_life crash.keeps_what_was_answered
crash.keeps_what_was_shown dot.belongs_to_its_minter dot.follows_a_request doubt.outlasts_the_repetitions
failure.has_a_cause final.counts_all_copies final.is_the_last_write form.one_founding forward.avoids_full_disks
forward.ends_at_an_owner forward.has_an_answer forward.is_marked_with_its_write forward.is_tried_again
forward.runs_in_time gap.starts_a_repair have.never_falls have.own_is_last_write have.within_finals
holdings.are_sent_while_wanted import.is_the_original join.has_a_cause joint.is_seen_whole layout.waits_for_all
lease.fences_earlier_holders lease.has_one_holder leaver.hands_over life.ends_for_a_cause liveness.default_uses_quorum log.goes_on
log.keeps_its_times log.positions_coincide log.waits_for_what_exists mandate.is_handed_over mandate.is_kept
message.has_one_encoding message.is_for_somebody_else message.serves_a_purpose message.stays_as_it_is oracle.features_follow_upgrade
order.part_waits_for_what_it_tells page.is_torn_as_a_last_resort part.has_what_is_wanted part.is_of_who_had_room
promise.waits_for_restores ready.is_prompt refusal.is_passed_on refusal.is_true repetition.gets_the_first_answer
reply.is_for_clients reply.is_passed_on reshard.is_refused_rightly reshard.leaves_nothing_behind
restore.comes_before_leaving serving.holds_what_retired session.keeps_its_additions set.loses_no_change
settled.coverage_is_tidy settled.deeds_agree settled.every_operation_ended settled.memory_is_freed settled.nodes_sleep
settled.nothing_is_open settled.nothing_waits settled.vectors_are_complete shard.is_down_when_it_says_so
situation.is_true slot.begins_anew slot.begins_with_all_that_is_left stop.answers_its_clients
stop.hands_over stop.is_agreed suspicion.has_a_cause token.is_refused_when_forged tombstone.outlives_its_key
transactions.are_causal transfer.keeps_the_sum unready.has_a_cause value.is_replaced_once view.follows_what_is_heard
view.lists_who_is_up vote.is_of_who_has_everything vote.waits_for_retirement wait.is_bounded wait.is_not_cut_short
watch.is_prompt write.anew_changes_nothing write.beats_nothing_newer write.is_confirmed_when_all_have_it
write.is_later_than_earlier_mandates write.is_later_than_what_was_dropped write.replaces_what_was_there
write.says_what_it_replaced write.takes_the_place_it_names write.waits_for_siblings
`

// IsRemovedRule reports whether an earlier release had a rule with this name that is no longer checked.
func IsRemovedRule(name string) bool { return slices.Contains(strings.Fields(removedRules), name) }

// HasRemoved implements lab.RuleRemover.
func (scenarioSystem) HasRemoved(rule string) bool { return IsRemovedRule(rule) }
