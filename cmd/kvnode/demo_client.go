package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"time"
)

// demoClient sends the demo's requests. It prints each one as a curl command, followed by the response and any failed
// check. After the first failure it sends no more requests.
type demoClient struct {
	ctx       context.Context
	out       io.Writer
	client    http.Client
	addresses []string
	token     string // the current causal token, printed as $T
	failed    bool
}

func newDemoClient(ctx context.Context, out io.Writer, addresses []string) *demoClient {
	return &demoClient{ctx: ctx, out: out, addresses: addresses, client: http.Client{Transport: &http.Transport{}}}
}

func (t *demoClient) close() { t.client.CloseIdleConnections() }

// demoResponse is a node's response with its decoded JSON body.
type demoResponse struct {
	status int
	fields map[string]any
}

// token returns the causal-metadata of the response.
func (resp demoResponse) token() string {
	text, _ := resp.fields["causal-metadata"].(string)
	return text
}

func (t *demoClient) printNarration(format string, args ...any) {
	if !t.failed {
		fmt.Fprintf(t.out, "\n"+format+"\n", args...)
	}
}

// replaceTokenWithVariable replaces the current causal token in text with the shell variable $T.
func (t *demoClient) replaceTokenWithVariable(text string) string {
	if t.token == "" {
		return text
	}
	return strings.ReplaceAll(text, t.token, "$T")
}

// request sends a request without a causal token, and prints the request and its response. Nodes are numbered from 1.
func (t *demoClient) request(node int, method, path, body string) demoResponse {
	return t.sendAndPrint(node, method, path, body, "")
}

// requestWithToken is like request, but sends the current causal token in the X-Causal-Metadata header.
func (t *demoClient) requestWithToken(node int, method, path, body string) demoResponse {
	return t.sendAndPrint(node, method, path, body, t.token)
}

func (t *demoClient) sendAndPrint(node int, method, path, body, token string) demoResponse {
	if t.failed {
		return demoResponse{}
	}
	url := "http://" + t.addresses[node-1] + path
	fmt.Fprintf(t.out, "  $ curl %s%s\n", curlOptions(method, body, token != ""), url)
	a, text, err := t.send(method, url, body, token)
	if err != nil {
		t.failed = true
		fmt.Fprintf(t.out, "  request failed: %v\n", err)
		return demoResponse{}
	}
	fmt.Fprintf(t.out, "    %d %s\n", a.status, abbreviateToken(t.replaceTokenWithVariable(text), a.token()))
	return a
}

func curlOptions(method, body string, withToken bool) string {
	var options string
	if method != http.MethodGet || body != "" { // with a body curl would send POST
		options = "-X " + method + " "
	}
	if withToken {
		options += `-H "X-Causal-Metadata: $T" `
	}
	if body != "" {
		options += "-d '" + body + "' "
	}
	return options
}

// abbreviateToken replaces a long causal token in text with its first and last few characters.
func abbreviateToken(text, token string) string {
	const kept = 6
	if len(token) <= 2*kept {
		return text
	}
	return strings.ReplaceAll(text, token, token[:kept]+"…"+token[len(token)-kept:])
}

func (t *demoClient) send(method, url, body, token string) (resp demoResponse, text string, err error) {
	const timeout = time.Minute // an administrative request takes at most 40 s
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	response, raw, err := sendRequest(ctx, &t.client, method, url, body, token, math.MaxInt64)
	if err != nil {
		return resp, "", err
	}
	resp.status = response.StatusCode
	return resp, string(raw), json.Unmarshal(raw, &resp.fields)
}

// expectResponse checks the status and JSON fields of a response. namesAndValues alternates the names of fields and
// their expected values.
func (t *demoClient) expectResponse(resp demoResponse, status int, namesAndValues ...any) {
	if t.failed {
		return
	}
	if resp.status != status {
		t.failExpectation("status %d", status)
	}
	for i := 0; i < len(namesAndValues); i += 2 {
		got, _ := json.Marshal(resp.fields[namesAndValues[i].(string)])
		want, _ := json.Marshal(namesAndValues[i+1])
		if !bytes.Equal(got, want) {
			t.failExpectation("%s = %s", namesAndValues[i], want)
		}
	}
}

func (t *demoClient) failExpectation(format string, args ...any) {
	t.failed = true
	fmt.Fprintf(t.out, "    UNEXPECTED: want "+format+"\n", args...)
}

// saveToken stores the causal token of a response for use in later requests, and prints it as the shell variable $T.
func (t *demoClient) saveToken(resp demoResponse) {
	if t.failed {
		return
	}
	if t.token = resp.token(); t.token == "" {
		t.failExpectation("causal-metadata")
		return
	}
	fmt.Fprintf(t.out, "  $ T=%s\n", t.token)
}

// pollUntil repeats a GET of path, without printing it, until accept returns true for the response. The demo fails if
// that takes longer than timeout.
func (t *demoClient) pollUntil(node int, path string, timeout time.Duration, accept func(demoResponse) bool) {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for !t.failed {
		a, _, err := t.send(http.MethodGet, "http://"+t.addresses[node-1]+path, "", "")
		if err == nil && accept(a) {
			return
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			t.failExpectation("a different response from %s within %v", path, timeout)
		}
	}
}
