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

	"github.com/sequitur-kv/sequitur/internal/test/poll"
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

// Send sends a request and returns the response. headerPairs alternates header names and values. A response body that
// is not a JSON object is an error, except for HEAD and status 204.
func (c Client) Send(url, method, path, body string, headerPairs ...string) (resp Response, err error) {
	request, err := http.NewRequestWithContext(c.ctx, method, url+path, strings.NewReader(body))
	if err != nil {
		return resp, err
	}
	for i := 0; i < len(headerPairs); i += 2 {
		request.Header.Add(headerPairs[i], headerPairs[i+1])
	}
	response, err := c.http.Do(request)
	if err != nil {
		return resp, err
	}
	defer response.Body.Close()
	read := io.ReadAll
	if (Response{Header: response.Header}).isEventStream() {
		read = readFirstServerSentEvent
	}
	raw, err := read(response.Body)
	if err != nil {
		return resp, err
	}
	resp = Response{Status: response.StatusCode, Text: string(raw), Header: response.Header}
	if method == http.MethodHead || resp.Status == http.StatusNoContent {
		return resp, nil
	}
	if err := json.Unmarshal(raw, &resp.Members); err != nil {
		return resp, fmt.Errorf("%s %.100s returned %v: %w", method, path, resp, err)
	}
	return resp, nil
}

// readFirstServerSentEvent reads the data of the first event of a stream.
func readFirstServerSentEvent(stream io.Reader) ([]byte, error) {
	for lines := bufio.NewReader(stream); ; {
		line, err := lines.ReadBytes('\n')
		if data, ok := bytes.CutPrefix(line, []byte("data: ")); ok || err != nil {
			return data, err
		}
	}
}

// MustSend is like Send, but fails the test on an error.
func (c Client) MustSend(t *testing.T, url, method, path, body string, headerPairs ...string) Response {
	t.Helper()
	a, err := c.Send(url, method, path, body, headerPairs...)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// PollUntil repeats a GET until accept returns true for the response. It fails the test after [poll.Timeout].
func (c Client) PollUntil(t *testing.T, url, path string, accept func(Response) bool) {
	t.Helper()
	poll.UntilNil(t, "GET "+url+path, func() error {
		a, err := c.Send(url, http.MethodGet, path, "")
		if err == nil && !accept(a) {
			return fmt.Errorf("it still returns %v", a)
		}
		return err
	})
}
