package httpnode

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/planapi"
)

// maxChangeAddresses limits the number of addresses in one change.
const maxChangeAddresses = 1024

// changeActions has the kind of each action, and its fields. The first field is required.
var changeActions = map[planapi.Action]struct {
	kind     view.ChangeKind
	fields   []string
	maxCount int
}{
	planapi.AddMembers:      {kind: view.AddMembers, fields: []string{"addresses", "shard-id"}},
	planapi.RemoveMembers:   {kind: view.RemoveMembers, fields: []string{"addresses", "merge", "force"}},
	planapi.Reshard:         {kind: view.ChangeShardCount, fields: []string{"count"}, maxCount: shard.MaxShards},
	planapi.SetReplicaCount: {kind: view.ChangeReplicaCount, fields: []string{"count", "force"}, maxCount: view.MaxReplicaCount},
}

// readClusterChange parses a body in the form of planapi.Change. If that is invalid, it writes the error response and
// returns false.
func (a *clientAPI) readClusterChange(w http.ResponseWriter, r *http.Request) (change view.Change, ok bool) {
	decoded := a.decoded.NewReservation()
	defer decoded.Release()
	body := a.newBodyBuffer()
	defer body.release()
	var action jsonSpan
	err := body.readJSONObject(r, maxAdminBody, &decoded, plainRequestEstimator, captureJSONMember("action", &action))
	if err == nil {
		change, err = parseClusterChange(action, *body.buf)
	}
	if err != nil {
		writeBodyError(w, r, err)
		return change, false
	}
	for i, address := range change.Addresses {
		change.Addresses[i] = a.canonicalAddress(address)
	}
	slices.Sort(change.Addresses)
	change.Addresses = slices.Compact(change.Addresses)
	return change, true
}

// parseClusterChange parses body, which has the given action. It rejects unknown fields, since a client that invents
// one like "dry-run" must not change the cluster.
func parseClusterChange(name jsonSpan, body []byte) (change view.Change, err error) {
	action, known := changeActions[planapi.Action(stringOrEmpty(name))]
	if !known {
		return change, errors.New(`the field "action" must be add-members, remove-members, reshard or set-replica-count`)
	}
	change.Kind = action.kind
	_ = scanJSONObject(body, func(field []byte, value jsonSpan) { // the body has been scanned before
		switch {
		case err != nil, string(field) == "action", value.isNull():
		case slices.Contains(action.fields, string(field)):
			err = setChangeField(&change, string(field), value, action.maxCount)
		default:
			err = fmt.Errorf("the action %s has the fields %q, but not %.50q", name.text, action.fields, field)
		}
	})
	if err == nil && change.Count == 0 && len(change.Addresses) == 0 {
		err = fmt.Errorf("the field %q is missing or empty", action.fields[0])
	}
	return change, err
}

func setChangeField(change *view.Change, field string, value jsonSpan, maxCount int) error {
	var ok bool
	text := string(value.text)
	expected := "true or false"
	switch field {
	case "addresses":
		change.Addresses, ok = parseAddressArray(value)
		expected = fmt.Sprintf("an array of at most %d strings host:port", maxChangeAddresses)
	case "shard-id":
		change.Shard, ok = shard.ParseID(stringOrEmpty(value))
		expected = `a string like "1"`
	case "count":
		change.Count, _ = strconv.Atoi(text) // after an error, the result is out of range
		ok = 1 <= change.Count && change.Count <= maxCount
		expected = fmt.Sprintf("an integer from 1 to %d", maxCount)
	case "merge":
		change.Merge = text == "true"
		ok = change.Merge || text == "false"
	case "force":
		change.Force = text == "true"
		ok = change.Force || text == "false"
	}
	if !ok {
		return fmt.Errorf("the field %q must be %s; got %.100s", field, expected, text)
	}
	return nil
}

func parseAddressArray(value jsonSpan) (addresses []string, ok bool) {
	if !value.isArray() {
		return nil, false
	}
	for _, element := range value.asArray().all() {
		address := stringOrEmpty(jsonSpan{text: element})
		if len(addresses) == maxChangeAddresses || CheckAddress(address) != nil {
			return nil, false
		}
		addresses = append(addresses, address)
	}
	return addresses, true
}

func stringOrEmpty(value jsonSpan) string {
	if !value.isString() {
		return ""
	}
	return value.stringValue()
}
