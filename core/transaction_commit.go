package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// commit evaluates the home shard's changes of an attempt that has locked its other keys, and commits the attempt if
// they succeed (§24). A coordinator sends it only once, so any other result means that the attempt never commits.
func (cmd *command) commit() {
	step := cmd.call.step
	earlier := cmd.decisionKeyToReplay(step.Attempt.Decision)
	if cmd.replayDecision(earlier) || cmd.rejectIfLate() || cmd.rejectIfUsedByOtherWrite(earlier) {
		return
	}
	if cmd.wouldDelayExpiries(&step.Attempt) { // the next attempt has a later time
		cmd.abort(&step.Attempt)
	}
	if floor := cmd.table(cmd.call.slot).Floor; step.Attempt.Time <= floor {
		cmd.submitDecision(&hidden.Decision{Final: true, Fence: floor, Context: cmd.context})
		return
	}
	next, outcome, ok := cmd.evaluateAll()
	if !ok || cmd.rejectIfNoRoom(next) {
		return
	}
	if next == nil {
		cmd.appendWrites()
		cmd.submit(callResult{status: wire.StatusUnmet, context: causal.Pack(cmd.context), joined: true, value: wire.AppendOutcome(nil, &outcome)})
		return
	}
	lacksDependency := func(key string) bool {
		return coordinator.LacksPlainWrite(cmd.configuration, key, step.Applied, cmd.context.Vector)
	}
	switch d, ok := coordinator.DecisionOfCommit(step, outcome.Effects); {
	case !ok:
		cmd.reject(callResult{status: wire.StatusInvalid, reason: malformedStep})
	case slices.ContainsFunc(d.Keys, lacksDependency): // these keys would stay locked until that write arrives
		cmd.reject(callResult{status: wire.StatusUnsatisfied})
	case !cmd.rejectIfOverBudget(cmd.mustDecide(&d)):
		d.Final = true
		cmd.writeAll(next, &outcome)
		cmd.recordVerdict(&d)
		cmd.submitDecision(&d)
	}
}
