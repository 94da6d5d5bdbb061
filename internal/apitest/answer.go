// Package apitest holds what every store must answer through the HTTP API, as data, for tests of real nodes: whoever
// has started six of them plays the rows. It knows neither how they were started nor how they are built.
//
// # Reading order
//
//	row.go                a request and what must come back, and how rows are played
//	client.go, answer.go  asking a node; comparing its answer
//	store.go              the rows for a whole store; sentences.go has answers that many rows share
//	keys.go, listing.go   the rows for keys, and for pages of keys
//	conditions.go         the rows for conditional writes
//	changes.go            the rows for ids, counters, sets, leases and several keys
//	badinput.go           the rows for wrong requests
//	ledger.go             a session that knows what its keys must hold
package apitest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// TokenHeader is the header that carries causal metadata both ways.
const TokenHeader = "X-Causal-Metadata"

// An Answer is a response.
type Answer struct {
	Status  int
	Text    string         // the body
	Members map[string]any // of the JSON object that the body is, nil if there is none
	Header  http.Header
}

// Token is the causal metadata that the client should send next.
func (a Answer) Token() string { return a.Header.Get(TokenHeader) }

// isStream tells whether the answer is a stream of changes. Text is the data of its first event then.
func (a Answer) isStream() bool {
	return strings.HasPrefix(a.Header.Get("Content-Type"), "text/event-stream")
}

// String shortens the body.
func (a Answer) String() string { return fmt.Sprintf("%d %.400s", a.Status, a.Text) }

// Check compares an answer with a status and the members of a JSON object, in
// any order but byte for byte, so that numbers keep their digits; "*" stands
// for any text but "", "?" for any, "#" for any number, "{}" for any object. A want of "" is no body at all. In any case the token of
// the body must be that of the header, and methods must be listed when another
// one was wrong or when they were asked for.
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
			return fmt.Errorf("it has a body")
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
		return fmt.Errorf("the expectation is no JSON object: %w: %.400s", err, want)
	}
	if err := json.Unmarshal([]byte(a.Text), &got); err != nil {
		return fmt.Errorf("the body is no JSON object: %w", err)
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

// checkCode wants the code of an error, as JSON text, to be one that its status allows.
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

// matches compares a member, nil if it is absent, with what it should be.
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
