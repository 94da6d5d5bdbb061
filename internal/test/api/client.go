package api

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// A Client sends requests to nodes, which are identified by their base URLs. Create one with NewClient.
type Client struct {
	ctx  context.Context
	http *http.Client
}

// NewClient returns a client whose requests are canceled with ctx and time out after 40 s. It does not follow
// redirects.
func NewClient(ctx context.Context, transport http.RoundTripper) Client {
	return Client{ctx: ctx, http: &http.Client{
		Transport:     transport,
		Timeout:       40 * time.Second,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Try sends a request. header alternates names and values. A body that is not a JSON object is an error, except for
// HEAD and status 204.
func (c Client) Try(url, method, path, body string, header ...string) (a Answer, err error) {
	request, err := http.NewRequestWithContext(c.ctx, method, url+path, strings.NewReader(body))
	if err != nil {
		return a, err
	}
	for i := 0; i < len(header); i += 2 {
		request.Header.Add(header[i], header[i+1])
	}
	response, err := c.http.Do(request)
	if err != nil {
		return a, err
	}
	defer response.Body.Close()
	read := io.ReadAll
	if (Answer{Header: response.Header}).isStream() {
		read = firstEvent
	}
	raw, err := read(response.Body)
	if err != nil {
		return a, err
	}
	a = Answer{Status: response.StatusCode, Text: string(raw), Header: response.Header}
	if method == http.MethodHead || a.Status == http.StatusNoContent {
		return a, nil
	}
	if err := json.Unmarshal(raw, &a.Members); err != nil {
		return a, fmt.Errorf("%s %.100s returned %v: %w", method, path, a, err)
	}
	return a, nil
}

// firstEvent reads the data of the first event of a stream.
func firstEvent(stream io.Reader) ([]byte, error) {
	for lines := bufio.NewReader(stream); ; {
		line, err := lines.ReadBytes('\n')
		if data, ok := bytes.CutPrefix(line, []byte("data: ")); ok || err != nil {
			return data, err
		}
	}
}

// Ask is like Try, but fails the test on an error.
func (c Client) Ask(t *testing.T, url, method, path, body string, header ...string) Answer {
	t.Helper()
	a, err := c.Try(url, method, path, body, header...)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// Until repeats a GET until ok accepts the response. It fails the test after limit.
func (c Client) Until(t *testing.T, limit time.Duration, url, path string, ok func(Answer) bool) {
	t.Helper()
	deadline, ticker := time.After(limit), time.NewTicker(20*time.Millisecond)
	defer ticker.Stop()
	for {
		a, err := c.Try(url, http.MethodGet, path, "")
		if err == nil && ok(a) {
			return
		}
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatalf("GET %s%s still returns %v (error: %v) after %v", url, path, a, err, limit)
		}
	}
}
