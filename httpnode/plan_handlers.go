package httpnode

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/planapi"
)

// servePlan responds with the steps that the cluster still has to take.
func (a *clientAPI) servePlan(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	if plan, epoch := a.submitForPlan(w, r, wire.OpPreview, view.Change{}); plan != nil {
		writePlan(w, "Plan retrieved successfully", plan, epoch)
	}
}

// servePreview responds with the plan for a change, or with the reason why it would be refused.
func (a *clientAPI) servePreview(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	change, ok := a.readClusterChange(w, r)
	if !ok {
		return
	}
	plan, epoch := a.submitForPlan(w, r, wire.OpPreview, change)
	if plan == nil {
		return
	}
	if _, refusal := a.checkLimits(r.Context(), change, plan); refusal != "" {
		plan = &view.Plan{Result: view.Unsafe, Refusal: refusal}
	}
	writePlan(w, "Change previewed successfully", plan, epoch)
}

// serveClusterChange starts a removal or a change of the replica count. It responds once that is decided.
func (a *clientAPI) serveClusterChange(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	change, ok := a.readClusterChange(w, r)
	if !ok {
		return
	}
	if change.Kind == view.AddMembers || change.Kind == view.ChangeShardCount {
		writeError(w, r, http.StatusBadRequest, "This action can only be previewed; use /key-value-store-view or /key-value-store-shard/")
		return
	}
	if !a.isWithinLimits(w, r, change) {
		return
	}
	if plan, epoch := a.submitForPlan(w, r, wire.OpReconfigure, change); plan != nil {
		writePlan(w, "Change started successfully", plan, epoch)
	}
}

// submitForPlan submits a change, and returns its plan with an epoch that the plan covers. If the request fails, it
// writes the error response and returns nil.
func (a *clientAPI) submitForPlan(w http.ResponseWriter, r *http.Request, op wire.Op, change view.Change) (*view.Plan, uint64) {
	var epoch uint64
	if before := a.engine.currentConfiguration(); before != nil {
		epoch = before.Epoch
	}
	c := a.engine.submitWithMetrics(r.Context(), core.Request{Op: op, Value: view.AppendChange(nil, change)})
	defer c.release()
	if c.response.Status != wire.StatusAnswered {
		a.writeRejection(w, r, op, c)
		return nil, 0
	}
	return c.response.Plan, max(epoch, c.response.Outcome.Epoch)
}

func writePlan(w http.ResponseWriter, message string, plan *view.Plan, epoch uint64) {
	body := planapi.Plan{
		Message:    message,
		Epoch:      epoch,
		Refusal:    plan.Refusal,
		NeedsNodes: slices.Contains([]view.Result{view.TooFew, view.NotSeen, view.Down}, plan.Result),
		Spares:     plan.Spares,
	}
	for _, members := range plan.Shards {
		body.Shards = append(body.Shards, append([]string{}, members...)) // never null
	}
	for _, step := range plan.Steps {
		body.Steps = append(body.Steps, planapi.Step{Kind: step.Kind, Member: step.Member, Text: step.String()})
	}
	for _, obstacle := range plan.Obstacles {
		body.Obstacles = append(body.Obstacles, obstacle.Text)
	}
	text, _ := json.Marshal(body) // numbers and strings always encode
	writeJSON(w, http.StatusOK, text)
}

// isWithinLimits reports whether a change passes checkLimits. If not, it writes the error response.
func (a *clientAPI) isWithinLimits(w http.ResponseWriter, r *http.Request, change view.Change) bool {
	var plan view.Plan
	a.engine.inspectMachine(func(m stateMachine) { plan = expectedPlan(m, change) })
	status, refusal := a.checkLimits(r.Context(), change, &plan)
	if refusal != "" {
		writeError(w, r, status, refusal)
	}
	return refusal == ""
}

// expectedPlan returns the plan that a change will follow. Unlike the planner, a cluster without a replica count also
// gives shards to members that are stopping or have a full disk.
func expectedPlan(m stateMachine, change view.Change) view.Plan {
	c := m.Configuration()
	if c == nil || c.ReplicaCount > 0 || change.Kind == view.ChangeReplicaCount {
		return m.Preview(change)
	}
	var seen view.Observations
	for i, member := range c.Members {
		if !m.IsMemberUp(i) {
			seen.Unavailable = append(seen.Unavailable, member.Life)
		}
	}
	return c.Preview(change, seen)
}

// checkLimits checks a change against the limits that the planner does not know: the size of cookies, and the memory of
// the members. It returns the HTTP status and the reason of a refusal, if there is one.
func (a *clientAPI) checkLimits(ctx context.Context, change view.Change, plan *view.Plan) (status int, refusal string) {
	c := a.engine.currentConfiguration()
	movesNoData := c == nil || change.Kind == view.RemoveMembers && c.ReplicaCount == 0
	if movesNoData || change.Force {
		return 0, ""
	}
	shards := 0 // after a reshard
	if change.Kind == view.ChangeShardCount {
		shards = change.Count
	} else if change.Merge && len(plan.Shards) < len(c.Shards) {
		shards = len(plan.Shards)
	}
	if shards > 0 && reshardOutgrowsCookie(c, shards) {
		return http.StatusConflict, "Earlier reshards still wait for some members, " +
			"and another one could make tokens too long for a cookie; start or delete any members that are down, and try again"
	}
	if shortage := a.shortageOfPlan(ctx, plan); shortage != "" {
		return http.StatusBadRequest, shortage
	}
	return 0, ""
}
