package httpnode

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/auth"
	apitest "github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// conformance checks responses against openapi.yaml. Used as a transport, it checks every response that passes
// through.
type conformance struct {
	t          *testing.T
	operations []*specOperation
	transport  http.Transport
	succeeded  map[string]bool // by operation name
}

func newConformance(t *testing.T) *conformance {
	t.Helper()
	c := &conformance{t: t, operations: loadSpec(t).operations(), succeeded: map[string]bool{}}
	t.Cleanup(c.transport.CloseIdleConnections)
	return c
}

func (c *conformance) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := c.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var body []byte
	if response.Header.Get("Content-Type") == "text/event-stream" {
		for lines := bufio.NewReader(response.Body); err == nil && !bytes.Contains(body, []byte("\n\n")); {
			var line []byte
			line, err = lines.ReadBytes('\n')
			body = append(body, line...)
		}
	} else if body, err = io.ReadAll(response.Body); err != nil {
		return nil, err
	}
	c.check(r, response.StatusCode, response.Header, body)
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// find returns the operation of a request, or nil. A path parameter matches the rest of the path.
func (c *conformance) find(r *http.Request) *specOperation {
	method := strings.Replace(r.Method, http.MethodHead, http.MethodGet, 1)
	for _, o := range c.operations {
		prefix, _, open := strings.Cut(o.path, "{")
		if o.method == method && (r.URL.Path == o.path || open && strings.HasPrefix(r.URL.Path, prefix)) {
			return o
		}
	}
	return nil
}

func (c *conformance) check(r *http.Request, status int, header http.Header, body []byte) {
	o := c.find(r)
	if o == nil {
		if status < http.StatusBadRequest && r.Method != http.MethodOptions {
			c.t.Errorf("%s %.100s is not described, and gets %d", r.Method, r.URL, status)
		}
		return
	}
	if status < http.StatusMultipleChoices {
		c.succeeded[o.name()] = true
	}
	response := o.at("responses", strconv.Itoa(status))
	err := errors.New("the status is not described")
	if response != nil {
		err = errors.Join(o.hasRequestHeaders(r, status), response.hasHeaders(header))
		if r.Method != http.MethodHead && status != http.StatusNotModified {
			err = errors.Join(err, response.hasBody(header.Get("Content-Type"), body))
		}
	}
	if err != nil {
		c.t.Errorf("%s %.100s: %d %.300s\n%v", r.Method, r.URL, status, body, err)
	}
}

// hasRequestHeaders checks that all headers of a successful request are described as parameters.
func (o *specOperation) hasRequestHeaders(r *http.Request, status int) error {
	for name := range r.Header {
		known := slices.Contains([]string{"Accept", "Authorization", "Content-Type", "Cookie"}, name) ||
			slices.ContainsFunc(o.parameters, func(p specObject) bool { return strings.EqualFold(p.text("name"), name) })
		if !known && status < http.StatusBadRequest {
			return fmt.Errorf("the request's header %s is not described", name)
		}
	}
	return nil
}

func (d specObject) hasHeaders(header http.Header) error {
	known := append(d.at("headers").names(),
		"Date", "Connection", "Content-Type", "Content-Length", "Cache-Control", "Vary", "X-Accel-Buffering", "X-Request-Id")
	for name := range header {
		if !slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(k, name) }) {
			return fmt.Errorf("the header %s is not described", name)
		}
	}
	return nil
}

func (d specObject) hasBody(contentType string, body []byte) (err error) {
	kind, _, _ := mime.ParseMediaType(contentType) // on an error, the lookup below fails
	content := d.at("content", kind)
	switch {
	case d.at("content", "*/*") != nil:
	case content == nil:
		return fmt.Errorf("the type %q is not described", contentType)
	case kind == "text/event-stream":
		for line := range bytes.Lines(body) {
			if data, ok := bytes.CutPrefix(line, []byte("data: ")); ok {
				err = errors.Join(err, content.at("x-event-data").fitsText(data))
			}
		}
	case kind == "application/json":
		var refusal struct{ Code string }
		if json.Unmarshal(body, &refusal) == nil && refusal.Code != "" && !slices.Contains(d.texts("x-codes"), refusal.Code) {
			return fmt.Errorf("the code %s is not described for this status", refusal.Code)
		}
		return content.at("schema").fitsText(body)
	}
	return err
}

// askEverything sends a plausible request of each operation to a handler.
func (c *conformance) askEverything(h http.Handler, wanted func(*specOperation) bool, header ...string) {
	for _, o := range c.operations {
		if wanted(o) {
			path := strings.NewReplacer("{key}", "a", "{id}", "1").Replace(o.path)
			body := ""
			for name, value := range map[string]string{"value": "1", "socket-address": `"a:1"`, "shard-count": "1"} {
				if slices.Contains(o.bodyFields(), name) {
					body = `{"` + name + `":` + value + `}`
				}
			}
			w := do(h, o.method, path, body, header...)
			c.check(httptest.NewRequest(o.method, path, http.NoBody), w.Code, w.Header(), w.Body.Bytes())
		}
	}
}

// TestDescribedResponses runs the rows of package internal/test/api against a cluster, plus requests that those do not cover.
func TestDescribedResponses(t *testing.T) {
	tier.Slow(t)
	limits := apitest.SizeLimits{KeyLength: 50, ValueSize: 10_000}
	dir := t.TempDir()
	cluster := inproc.Start(t, faultnet.Loopback(t), 6, func(at inproc.Place) (*Node, error) {
		config := Config{Machine: core.Config{ShardCount: 2}, MaxKeyLength: limits.KeyLength, MaxValueSize: limits.ValueSize}
		slices.Sort(at.View)
		if at.Address == at.View[0] { // a backup needs a disk
			log, err := disk.Open(dir, disk.Options{})
			if err != nil {
				return nil, err
			}
			config.Log = log
		}
		return nodeOnSockets(t, at, config), nil
	})
	addresses := slices.Sorted(slices.Values(cluster.Addresses))
	var urls []string
	for _, address := range addresses {
		urls = append(urls, "http://"+address)
	}
	for _, n := range cluster.Nodes() {
		poll.Until(t, "all members", func() bool {
			s := n.Status()
			return s.Unready == "" && !slices.ContainsFunc(s.Members, func(m MemberStatus) bool { return !m.Up })
		})
	}
	c := newConformance(t)
	client := apitest.NewClient(t.Context(), c)
	for _, story := range apitest.SequencesForEveryNode() {
		apitest.RunCases(t, client, urls[:1], apitest.NodeVariables(addresses, 0), story.Cases)
	}
	rows := slices.Concat(apitest.BadInputCases(limits), apitest.JSONValueCases(limits), apitest.UnusualKeyCases(limits))
	apitest.RunCases(t, client, urls[:1], nil, rows)

	const key, stream = keyPathPrefix + "described", "Accept: text/event-stream"
	for _, row := range []apitest.Case{
		{Method: "PUT", Path: key + "?session=cookie&w=all", Body: `{"value":1,"ttl":600}`, Status: 201},
		{Method: "GET", Path: key, Header: "X-Request-Id: a", Status: 200},
		{Method: "GET", Path: key + "?session=cookie", Header: "If-None-Match: *", Status: 304},
		{Method: "GET", Path: key, Header: `If-Match: "other"`, Status: 412},
		{Method: "PUT", Path: key, Body: "\x1f\x8b", Header: "Content-Encoding: gzip", Status: 415},
		{Method: "PUT", Path: key + "?until=2000-01-01T00:00:00Z", Body: `{"value":1}`, Status: 503},
		{Method: "GET", Path: listingPath + "?values=true&session=cookie", Status: 200},
		{Method: "GET", Path: listingPath, Header: stream, Status: 200},
		{Method: "GET", Path: listingPath + "?values=false", Header: stream, Status: 200},
		{Method: "GET", Path: apitest.ShardsPath + "shard-id-key-count/1", Status: 200},
		{Method: "GET", Path: readyPath, Status: 200},
		{Method: "GET", Path: startupPath, Status: 200},
		{Method: "GET", Path: statusPath, Status: 200},
		{Method: "GET", Path: nodesPath, Status: 200},
		{Method: "POST", Path: verificationPath, Status: 200},
		{Method: "GET", Path: verificationPath, Status: 200},
		{Method: "GET", Path: metricsPath, Status: 200},
		{Method: "GET", Path: setAsidePath, Status: 200},
		{Method: "DELETE", Path: setAsidePath, Status: 200},
		{Method: "GET", Path: backupPath, Status: 200},
		{Method: "POST", Path: backupPath, Body: `{"time":"1999-01-01T00:00:00Z"}`, Status: 200},
		{Method: "POST", Path: backupPath, Body: `{"time":"9999-01-01T00:00:00Z"}`, Status: 400},
		{Method: "GET", Path: snapshotPath + "?prefix=a", Status: 200},
		{Method: "GET", Path: openAPIPath, Status: 200},
		{Method: "PUT", Path: apitest.ShardsPath + "reshard", Body: `{"shard-count":3}`, Status: 200},
		{Method: "GET", Path: "/sequitur/plan", Status: 200},
		{Method: "POST", Path: "/sequitur/plan", Body: `{"action":"reshard","count":2}`, Status: 200},
		{Method: "POST", Path: "/sequitur/plan", Body: `{"action":"reshard","count":9}`, Status: 200},
		{Method: "POST", Path: "/sequitur/change", Body: `{"action":"set-replica-count","count":2,"force":true}`, Status: 200},
	} {
		var header []string
		if row.Header != "" {
			header = strings.Split(row.Header, ": ")
		}
		// The client returns an error for a body that is not JSON. Ignore it: the transport has checked the type.
		if a, err := client.Send(urls[0], row.Method, row.Path, row.Body, header...); a.Status != row.Status {
			t.Errorf("%s %s: %v, %v; want %d", row.Method, row.Path, a, err, row.Status)
		}
	}
	for _, o := range c.operations {
		if !c.succeeded[o.name()] {
			t.Errorf("no request of this test has succeeded with %s", o.name())
		}
	}
}

// TestDescribedRejections sends every operation to nodes that reject it: a secured node, one that has not started, and
// machines that fail in each way.
func TestDescribedRejections(t *testing.T) {
	c := newConformance(t)
	all := func(*specOperation) bool { return true }
	file, secrets := writeClientsFile(t)
	closed := realNode(t, Config{Doors: Security{ClientsFile: file, OpenPaths: []string{}}})
	c.askEverything(closed.Handler(), all)
	for _, right := range []auth.Permission{auth.Read, auth.Observe} {
		c.askEverything(closed.Handler(), all, "Authorization", "Bearer "+secrets[right])
	}
	idle, err := New(Config{Machine: core.Config{Address: testAddress}})
	if err != nil {
		t.Fatal(err)
	}
	c.askEverything(idle.Handler(), all)

	for status, tags := range map[wire.Status][]string{
		wire.StatusUnknown: {"keys", "view", "shards"}, wire.StatusNoMajority: {"keys", "view", "shards"},
		wire.StatusUnconfirmed: {"keys"}, wire.StatusUnfinished: {"view", "shards"},
	} {
		response := core.Response{Status: status, Reason: "why", Shard: 1, Token: []byte("token")}
		n := fakeNode(t, respondingMachine(response, new([]core.Request)), Config{})
		c.askEverything(n.Handler(), func(o *specOperation) bool {
			return o.method != http.MethodGet && slices.Contains(tags, o.texts("tags")[0])
		})
	}
}
