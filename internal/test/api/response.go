// Package api is a table-driven conformance suite for the HTTP API. A test starts six real nodes and runs the
// rows against them. The package does not depend on how the nodes are built or started.
//
// # Reading order
//
//	row.go                  Row, a request with its expected response, and how rows are run
//	client.go, response.go  sending a request; checking the response
//	cluster.go              rows for the view, shards and node states; bodies.go has common expected bodies
//	keys.go, listing.go     rows for keys and listings
//	conditions.go           rows for conditional writes
//	changes.go              rows for idempotency keys, counters, sets, leases and transactions
//	badinput.go             rows for invalid requests
//	ledger.go               a session that checks that no acknowledged write is lost
package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// TokenHeader is the header that carries causal metadata both ways.
const TokenHeader = "X-Causal-Metadata"

// An Answer is an HTTP response.
type Answer struct {
	Status  int
	Text    string         // the body
	Members map[string]any // the body, decoded as a JSON object; nil if there is none
	Header  http.Header
}

// Token returns the causal metadata that the client should send next.
func (a Answer) Token() string { return a.Header.Get(TokenHeader) }

// isStream reports whether the response is an event stream. Text is then the data of its first event.
func (a Answer) isStream() bool {
	return strings.HasPrefix(a.Header.Get("Content-Type"), "text/event-stream")
}

// String returns the status and the beginning of the body.
func (a Answer) String() string { return fmt.Sprintf("%d %.400s", a.Status, a.Text) }

// Check compares the response with a status and a JSON object. Members may be in any order, but values are compared
// byte for byte, so that numbers must keep their digits. In want, "*" matches any non-empty string, "?" any string,
// "#" any non-negative number and "{}" any object. An empty want requires an empty body.
//
// Check also requires that the tokens in the body and the header are equal, and that exactly the responses 204 and
// 405 have an Allow header.
func (a Answer) Check(status int, want string) error {
	if a.Status != status {
		return fmt.Errorf("status is %d, want %d %.400s", a.Status, status, want)
	}
	lists := status == http.StatusMethodNotAllowed || status == http.StatusNoContent
	if allow := a.Header.Get("Allow"); lists != strings.Contains(allow, http.MethodOptions) {
		return fmt.Errorf("header Allow is %q", allow)
	}
	if want == "" {
		if a.Text != "" {
			return fmt.Errorf("the response has an unexpected body")
		}
		return nil
	}
	if got := a.Header.Get("Content-Type"); got != "application/json" && !a.isStream() {
		return fmt.Errorf("header Content-Type is %q", got)
	}
	if token, ok := a.Members["causal-metadata"]; ok && token != a.Token() && !a.isStream() {
		return fmt.Errorf("the token is %q in the body, %q in the header", token, a.Token())
	}
	var wanted, got map[string]json.RawMessage
	if err := json.Unmarshal([]byte(want), &wanted); err != nil {
		return fmt.Errorf("the expected body is not a JSON object: %w: %.400s", err, want)
	}
	if err := json.Unmarshal([]byte(a.Text), &got); err != nil {
		return fmt.Errorf("the body is not a JSON object: %w", err)
	}
	if code, ok := got["code"]; ok && wanted["code"] == nil {
		if err := checkCode(status, string(code)); err != nil {
			return err
		}
		delete(got, "code")
	}
	same := len(got) == len(wanted)
	for name, value := range wanted {
		same = same && matches(got[name], value)
	}
	if !same {
		return fmt.Errorf("want %d %.400s", status, want)
	}
	return nil
}

// checkCode checks that an error code, given as JSON text, is valid for the status.
func checkCode(status int, code string) error {
	allowed := map[int]string{
		http.StatusUnauthorized: `"denied"`, http.StatusForbidden: `"denied"`, http.StatusNotFound: `"not-found" "invalid"`, http.StatusConflict: `"conflict"`,
		http.StatusPreconditionFailed: `"not-met"`,
		http.StatusServiceUnavailable: `"unavailable" "took-effect" "unknown"`,
	}[status]
	if allowed == "" && status >= http.StatusBadRequest {
		allowed = `"invalid" "drop-metadata"`
	}
	if !strings.Contains(allowed, code) {
		return fmt.Errorf("the code is %s", code)
	}
	return nil
}

// matches reports whether a member matches the pattern want. got is nil if the member is absent.
func matches(got, want json.RawMessage) bool {
	switch string(want) {
	case `"*"`:
		return len(got) > len(`""`) && got[0] == '"'
	case `"#"`:
		return len(got) > 0 && '0' <= got[0] && got[0] <= '9'
	case `"{}"`:
		return len(got) > 0 && got[0] == '{'
	case `"?"`:
		return len(got) > 0 && got[0] == '"'
	}
	return bytes.Equal(got, want)
}
