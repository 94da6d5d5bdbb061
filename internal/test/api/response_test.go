package api

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

// TestCheck checks that Check detects each kind of mismatch.
func TestCheck(t *testing.T) {
	const right, want = `{"value":1.10,"causal-metadata":"t"}`, `{"causal-metadata":"*","value":1.10}`
	right405 := ErrorBody("no such method", "PUT")
	tests := []struct {
		name               string
		status             int
		text, token, allow string
		wantStatus         int
		want, complaint    string
	}{
		{"right", 200, right, "t", "", 200, want, ""},
		{"other status", 201, right, "t", "", 200, want, "status is 201"},
		{"other digits", 200, `{"value":1.1,"causal-metadata":"t"}`, "t", "", 200, want, "want 200"},
		{"member too many", 200, `{"value":1.10,"causal-metadata":"t","x":0}`, "t", "", 200, want, "want 200"},
		{"another member", 200, `{"valeu":1.10,"causal-metadata":"t"}`, "t", "", 200, want, "want 200"},
		{"empty text", 200, `{"value":1.10,"causal-metadata":""}`, "", "", 200, want, "want 200"},
		{"no text", 200, `{"value":1.10,"causal-metadata":17}`, "", "", 200, want, "in the body"},
		{"other token", 200, right, "u", "", 200, want, `"u" in the header`},
		{"right refusal", 405, right405, "", "GET, OPTIONS", 405, ErrorBody("*", "PUT"), ""},
		{"right code", 405, strings.Replace(right405, ",", `,"code":"invalid",`, 1), "", "GET, OPTIONS", 405, ErrorBody("*", "PUT"), ""},
		{"wrong code", 405, strings.Replace(right405, ",", `,"code":"conflict",`, 1), "", "GET, OPTIONS", 405, ErrorBody("*", "PUT"), "the error code"},
		{"a code for a success", 200, `{"value":1.10,"causal-metadata":"t","code":"invalid"}`, "t", "", 200, want, "the error code"},
		{"no methods", 405, right405, "", "", 405, ErrorBody("*", "PUT"), "Allow"},
		{"methods", 200, right, "t", "GET, OPTIONS", 200, want, "Allow"},
		{"nothing", 200, "", "t", "", 200, "", ""},
		{"a body", 200, right, "t", "", 200, "", "body"},
		{"wrong expectation", 200, right, "t", "", 200, "{", "expected body"},
	}
	for _, test := range tests {
		a := Response{Status: test.status, Text: test.text, Header: http.Header{}}
		for name, value := range map[string]string{TokenHeader: test.token, "Allow": test.allow, "Content-Type": "application/json"} {
			a.Header.Set(name, value)
		}
		if test.text != "" {
			if err := json.Unmarshal([]byte(test.text), &a.Members); err != nil {
				t.Fatal(err)
			}
		}
		err := a.Check(test.wantStatus, test.want)
		if (err == nil) != (test.complaint == "") || err != nil && !strings.Contains(err.Error(), test.complaint) {
			t.Errorf("%s: %v, want an error containing %q", test.name, err, test.complaint)
		}
	}
	plain := Response{Status: 200, Text: "{}", Header: http.Header{}}
	if err := plain.Check(200, "{}"); err == nil || !strings.Contains(err.Error(), "Content-Type") {
		t.Errorf("a response without Content-Type: %v", err)
	}
}

// TestNoDuplicateRows looks for duplicate rows. It skips the stories about keys, where identical rows can differ
// in the requests that precede them.
func TestNoDuplicateRows(t *testing.T) {
	limits := SizeLimits{KeyLength: 50, ValueSize: 10_000}
	for name, rows := range map[string][]Case{
		"bad input": BadInputCases(limits), "values": JSONValueCases(limits), "key bytes": UnusualKeyCases(limits),
		"view and shards": viewAndShardCases(), "administration": membershipChangeCases(), "peers": badPeerRequestCases(), "forming": BeforeBootstrapCases("x"), "deleted": RemovedNodeCases(),
	} {
		seen := map[[6]string]bool{}
		for _, r := range rows {
			request := [6]string{r.Method, r.Path, r.Body, r.Token, r.Header, r.Want}
			if seen[request] {
				t.Errorf("%s: %.200q is a duplicate row", name, request)
			}
			seen[request] = true
		}
	}
}
