// Package api is a table-driven conformance suite for the HTTP API. A test starts six real nodes and runs the
// test cases against them. The package does not depend on how the nodes are built or started.
//
// # Reading order
//
//	case.go                        Case, a request with its expected response, and how cases are run
//	client.go, response.go         sending a request; checking the response
//	expected_bodies.go             the paths of the API and common expected bodies
//	cases_cluster.go               cases for the view, shards and node states
//	cases_keys.go                  cases for reading, writing and deleting single keys
//	cases_bytes.go                 cases for raw bodies
//	cases_listing.go               cases for listing keys
//	cases_conditional_writes.go    cases for If-Match and If-None-Match
//	cases_revisions.go             cases for revisions and previous values
//	cases_post_and_idempotency.go  cases for idempotency keys, counters, sets, leases and transactions
//	cases_bad_input.go             cases for invalid requests
package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// TokenHeader is the HTTP header that carries the causal token, in both requests and responses.
const TokenHeader = "X-Causal-Metadata"

// Response is a node's HTTP response, with its body already read and decoded.
type Response struct {
	Status  int
	Text    string         // the body
	Members map[string]any // the body, decoded as a JSON object; nil if there is none
	Header  http.Header
}

// Token returns the causal metadata that the client should send next.
func (resp Response) Token() string { return resp.Header.Get(TokenHeader) }

// Revision returns the revision of the key that was read or written, or "".
func (resp Response) Revision() string { return resp.Header.Get("Sequitur-Revision") }

// isEventStream reports whether the response is an event stream. Text is then the data of its first event.
func (resp Response) isEventStream() bool {
	return strings.HasPrefix(resp.Header.Get("Content-Type"), "text/event-stream")
}

// String returns the status and the beginning of the body.
func (resp Response) String() string { return fmt.Sprintf("%d %.400s", resp.Status, resp.Text) }

// Check compares the response with a status and a JSON object. Fields may be in any order, but values are compared
// byte for byte, so that numbers must keep their digits. In want, "*" matches any non-empty string, "?" any string,
// "#" any non-negative number and "{}" any object. An empty want requires an empty body.
//
// Check also requires that the tokens in the body and the header are equal, and that exactly the responses 204 and
// 405 have an Allow header.
func (resp Response) Check(status int, want string) error {
	if resp.Status != status {
		return fmt.Errorf("status is %d, want %d with the body %.400s", resp.Status, status, want)
	}
	lists := status == http.StatusMethodNotAllowed || status == http.StatusNoContent
	if allow := resp.Header.Get("Allow"); lists != strings.Contains(allow, http.MethodOptions) {
		return fmt.Errorf("unexpected Allow header %q for status %d", allow, status)
	}
	if want == "" {
		if resp.Text != "" {
			return fmt.Errorf("the response has an unexpected body")
		}
		return nil
	}
	if got := resp.Header.Get("Content-Type"); got != "application/json" && !resp.isEventStream() {
		return fmt.Errorf("the Content-Type header is %q, want application/json", got)
	}
	if token, ok := resp.Members["causal-metadata"]; ok && token != resp.Token() && !resp.isEventStream() {
		return fmt.Errorf("the causal token is %q in the body but %q in the header", token, resp.Token())
	}
	var wanted, got map[string]json.RawMessage
	if err := json.Unmarshal([]byte(want), &wanted); err != nil {
		return fmt.Errorf("the expected body is not a JSON object: %w: %.400s", err, want)
	}
	if err := json.Unmarshal([]byte(resp.Text), &got); err != nil {
		return fmt.Errorf("the body is not a JSON object: %w", err)
	}
	if code, ok := got["code"]; ok && wanted["code"] == nil {
		if err := checkErrorCode(status, string(code)); err != nil {
			return err
		}
		delete(got, "code")
	}
	same := len(got) == len(wanted)
	for name, value := range wanted {
		same = same && matchesJSONPattern(got[name], value)
	}
	if !same {
		return fmt.Errorf("want %d %.400s", status, want)
	}
	return nil
}

// checkErrorCode checks that an error code, given as JSON text, is valid for the status.
func checkErrorCode(status int, code string) error {
	allowed := map[int]string{
		http.StatusUnauthorized: `"denied"`, http.StatusForbidden: `"denied"`, http.StatusNotFound: `"not-found" "invalid"`, http.StatusConflict: `"conflict"`,
		http.StatusPreconditionFailed: `"not-met"`,
		http.StatusServiceUnavailable: `"unavailable" "took-effect" "unknown"`,
	}[status]
	if allowed == "" && status >= http.StatusBadRequest {
		allowed = `"invalid" "drop-metadata"`
	}
	if !strings.Contains(allowed, code) {
		return fmt.Errorf("the error code %s is not valid for status %d", code, status)
	}
	return nil
}

// matchesJSONPattern reports whether the value of a JSON field matches the pattern want. got is nil if the field is
// absent.
func matchesJSONPattern(got, want json.RawMessage) bool {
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
