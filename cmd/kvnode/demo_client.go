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

// tour sends the demo's requests. It prints each one as a curl command, followed by the response and any failed
// check. After the first failure it sends no more requests.
type tour struct {
	ctx       context.Context
	out       io.Writer
	client    http.Client
	addresses []string
	token     string // the current causal token, printed as $T
	failed    bool
}

func newTour(ctx context.Context, out io.Writer, addresses []string) *tour {
	return &tour{ctx: ctx, out: out, addresses: addresses, client: http.Client{Transport: &http.Transport{}}}
}

func (t *tour) close() { t.client.CloseIdleConnections() }

// tourResponse is a node's response with its decoded JSON body.
type tourResponse struct {
	status  int
	members map[string]any
}

// token returns the causal-metadata of the response.
func (a tourResponse) token() string {
	text, _ := a.members["causal-metadata"].(string)
	return text
}

func (t *tour) say(format string, args ...any) {
	if !t.failed {
		fmt.Fprintf(t.out, "\n"+format+"\n", args...)
	}
}

// shorten replaces the current token in text with $T.
func (t *tour) shorten(text string) string {
	if t.token == "" {
		return text
	}
	return strings.ReplaceAll(text, t.token, "$T")
}

// request sends a request without a token, and prints it and the response. Nodes are numbered from 1.
func (t *tour) request(node int, method, path, body string) tourResponse {
	return t.exchange(node, method, path, body, "")
}

// requestWithToken is like request, but sends the current token in the header.
func (t *tour) requestWithToken(node int, method, path, body string) tourResponse {
	return t.exchange(node, method, path, body, t.token)
}

func (t *tour) exchange(node int, method, path, body, token string) tourResponse {
	if t.failed {
		return tourResponse{}
	}
	url := "http://" + t.addresses[node-1] + path
	fmt.Fprintf(t.out, "  $ curl %s%s\n", curlOptions(method, body, token != ""), url)
	a, text, err := t.send(method, url, body, token)
	if err != nil {
		t.failed = true
		fmt.Fprintf(t.out, "  request failed: %v\n", err)
		return tourResponse{}
	}
	fmt.Fprintf(t.out, "    %d %s\n", a.status, shortenTokens(t.shorten(text), a.token()))
	return a
}

func curlOptions(method, body string, token bool) string {
	var options string
	if method != http.MethodGet || body != "" { // with a body curl would send POST
		options = "-X " + method + " "
	}
	if token {
		options += `-H "X-Causal-Metadata: $T" `
	}
	if body != "" {
		options += "-d '" + body + "' "
	}
	return options
}

// shortenTokens abbreviates a new token in text.
func shortenTokens(text, token string) string {
	const kept = 6
	if len(token) <= 2*kept {
		return text
	}
	return strings.ReplaceAll(text, token, token[:kept]+"…"+token[len(token)-kept:])
}

func (t *tour) send(method, url, body, token string) (a tourResponse, text string, err error) {
	const timeout = time.Minute // an administrative request takes at most 40 s
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	response, raw, err := exchange(ctx, &t.client, method, url, body, token, math.MaxInt64)
	if err != nil {
		return a, "", err
	}
	a.status = response.StatusCode
	return a, string(raw), json.Unmarshal(raw, &a.members)
}

// expect checks the status and JSON fields of a response. members alternates names and values.
func (t *tour) expect(a tourResponse, status int, members ...any) {
	if t.failed {
		return
	}
	if a.status != status {
		t.unexpected("status %d", status)
	}
	for i := 0; i < len(members); i += 2 {
		got, _ := json.Marshal(a.members[members[i].(string)])
		want, _ := json.Marshal(members[i+1])
		if !bytes.Equal(got, want) {
			t.unexpected("%s = %s", members[i], want)
		}
	}
}

func (t *tour) unexpected(format string, args ...any) {
	t.failed = true
	fmt.Fprintf(t.out, "    UNEXPECTED: want "+format+"\n", args...)
}

// remember makes the token of a response the current token.
func (t *tour) remember(a tourResponse) {
	if t.failed {
		return
	}
	if t.token = a.token(); t.token == "" {
		t.unexpected("causal-metadata")
		return
	}
	fmt.Fprintf(t.out, "  $ T=%s\n", t.token)
}

// until polls path, without printing, until ok returns true or limit has passed.
func (t *tour) until(node int, path string, limit time.Duration, ok func(tourResponse) bool) {
	ctx, cancel := context.WithTimeout(t.ctx, limit)
	defer cancel()
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for !t.failed {
		a, _, err := t.send(http.MethodGet, "http://"+t.addresses[node-1]+path, "", "")
		if err == nil && ok(a) {
			return
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			t.unexpected("a different response from %s within %v", path, limit)
		}
	}
}
