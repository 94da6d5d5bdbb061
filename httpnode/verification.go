package httpnode

import (
	"encoding/json"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/diskcheck"
)

// VerificationStatus is the response to GET and POST /sequitur/verification. See core.Verification for its fields.
type VerificationStatus struct {
	Message    string            `json:"message"`
	Obstacle   string            `json:"obstacle"`
	Replicas   []ReplicaProgress `json:"replicas"`
	Repaired   uint64            `json:"repaired"`
	Unreviewed uint64            `json:"unreviewed"`
	Keys       []string          `json:"keys"`

	Disk *diskcheck.Status `json:"disk,omitempty"` // the check of the node's files; nil if it has none
}

// ReplicaProgress is the progress of the comparison with another replica; see core.SiblingVerification.
type ReplicaProgress struct {
	Address string `json:"address"`
	Up      bool   `json:"up"`
	Slots   int    `json:"slots"`
	Left    int    `json:"slots-left"`
}

// serveVerification reports the comparison of replicas and the check of the disk. A POST starts both, and its response
// counts the repairs that were unreviewed until then.
func (a *clientAPI) serveVerification(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	v, err := a.engine.verification(r.Method == http.MethodPost)
	if err != nil {
		writeUnavailable(w, r, notRunningMessage(err))
		return
	}
	status := VerificationStatus{
		Message: "Verification retrieved successfully", Obstacle: v.Obstacle, Replicas: []ReplicaProgress{},
		Repaired: v.Repaired, Unreviewed: v.Unreviewed, Keys: append([]string{}, v.Keys...),
	}
	status.Disk = a.engine.diskCheck(r.Method == http.MethodPost)
	if status.Disk != nil { // read second, so that it includes the losses of a repair that has just ended
		status.Disk.Unreadable = a.engine.snapshotStats().Unreadable
	}
	for _, s := range v.Siblings {
		status.Replicas = append(status.Replicas, ReplicaProgress(s))
	}
	text, _ := json.Marshal(status) // numbers and strings always encode
	writeJSON(w, http.StatusOK, text)
}

// verification returns the state of the comparison of replicas, after starting one if start is set.
func (e *engine) verification(start bool) (core.Verification, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.errLocked(); err != nil {
		return core.Verification{}, err
	}
	v := e.machine.Verification()
	if start {
		e.stepAndFlush(core.Input{Kind: core.InputVerify})
		v.Siblings = e.machine.Verification().Siblings
	}
	if e.removedDirectory != "" {
		v.Obstacle = "its data directory was removed or replaced"
	}
	return v, e.errLocked()
}

func collectVerificationMetrics(out metricSink, v *core.Verification) {
	sendCounter(out, "verifications_total", v.Passes, "Complete comparisons of this node's data with another replica.")
	sendCounter(out, "repaired_keys_total", v.Repaired, "Keys that differed from another replica, and that this node has repaired.")
}
