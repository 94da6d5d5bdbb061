package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/base/inlinehttp"
)

// newGoDriver returns a driver for the Go client, which runs in this process.
func newGoDriver(t *testing.T) *driver {
	t.Helper()
	responses, w := io.Pipe()
	ctx, cancel := context.WithTimeout(t.Context(), driverTimeout)
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	t.Cleanup(cancel)
	g := &goDriver{t: t, ctx: ctx, responses: json.NewEncoder(w), sessions: map[string]*goSession{}}
	return &driver{t: t, in: g, out: json.NewDecoder(responses)}
}

// goDriver implements the protocol of testdata/driver.*.
type goDriver struct {
	t         *testing.T
	ctx       context.Context
	responses *json.Encoder
	sessions  map[string]*goSession
}

// goSession is a session of a client, with its latest lease and watch.
type goSession struct {
	*client.Store
	driver    *goDriver
	ctx       context.Context
	transport *goTransport
	lease     *client.Lease
	watcher   *client.Watcher
	stalls    *callbackLog
	nextStep  func() (client.Step, error, bool)
	unwatch   func()
}

// Write starts one command.
func (g *goDriver) Write(line []byte) (int, error) {
	var command arguments
	if err := json.Unmarshal(line, &command); err != nil {
		return 0, err
	}
	go func() { _ = g.responses.Encode(g.respond(command)) }() // the reader reports a missing response
	return len(line), nil
}

func (g *goDriver) respond(command arguments) object {
	var result any
	var err error
	s := g.sessions[command.text(0)]
	if command[1] == "open" {
		err = g.open(command.text(0), texts(command[2]), command[3].(object))
	} else {
		result, err = s.run(s.ctx, command[1:])
	}
	response := object{"result": result}
	if failure, ok := errors.AsType[*client.Error](err); ok {
		response = object{"error": failure.Code, "text": err.Error(), "result": nil}
		if failure.Value != "" {
			response["result"] = entry(failure.Key, json.RawMessage(failure.Value), !failure.Expires.IsZero())
		}
	} else if err != nil {
		response = object{"error": "other", "text": err.Error()}
	}
	return response
}

func (g *goDriver) open(name string, nodes []string, config object) error {
	standard := &http.Transport{MaxIdleConnsPerHost: 256, IdleConnTimeout: time.Minute}
	transport := &goTransport{Transport: inlinehttp.New(standard)}
	if config["discover"] == false {
		transport.only = nodes
	}
	if file, ok := config["authority"].(string); ok {
		ca, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		standard.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		standard.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca)
	}
	secret, _ := config["secret"].(string)
	zone, _ := config["zone"].(string)
	region, _ := config["region"].(string)
	consistency, _ := config["consistency"].(string)
	g.t.Cleanup(transport.CloseIdleConnections)
	store, err := client.New(client.Config{
		Nodes: nodes, Secret: secret, Transport: transport.asHTTPTransport(), Patience: seconds(config["timeout"]), Zone: zone, Region: region,
		Consistency: client.Consistency(consistency),
	})
	if err != nil {
		return &client.Error{Code: client.Invalid, Reason: err.Error()}
	}
	g.t.Cleanup(store.Close)
	g.sessions[name] = &goSession{Store: store, driver: g, ctx: client.WithSession(g.ctx), transport: transport}
	return nil
}

// callbackLog collects the reasons that a callback has received.
type callbackLog struct {
	mu      sync.Mutex
	reasons list
}

func (l *callbackLog) add(reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reasons = append(l.reasons, reason)
}

// drain returns the reasons since its previous call.
func (l *callbackLog) drain() list {
	l.mu.Lock()
	defer l.mu.Unlock()
	reasons := append(list{}, l.reasons...)
	l.reasons = nil
	return reasons
}

// goTransport wraps the client's built-in transport, and records which nodes have responded.
type goTransport struct {
	*inlinehttp.Transport
	only    []string // if set, other nodes are unreachable, as with the option discover=false of the other clients
	reached sync.Map
}

func (t *goTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.only != nil && !slices.Contains(t.only, r.URL.Host) && !slices.Contains(t.only, "http://"+r.URL.Host) {
		return nil, fmt.Errorf("%s is behind the proxy", r.URL.Host)
	}
	response, err := t.Transport.RoundTrip(r)
	if err == nil {
		t.reached.Store(r.URL.Host, true)
	}
	return response, err
}

// asHTTPTransport returns an http.Transport that passes all requests to t. With it, a read takes the same path through
// the client as with the built-in transport.
func (t *goTransport) asHTTPTransport() *http.Transport {
	outer := &http.Transport{Protocols: new(http.Protocols)}
	outer.Protocols.SetHTTP1(true) // HTTP/2 would register itself for https
	outer.RegisterProtocol("http", t)
	outer.RegisterProtocol("https", t)
	return outer
}

// together runs commands concurrently. A burst holds them until all have begun, and then runs eight at a time.
func (s *goSession) together(ctx context.Context, commands arguments, burst bool) (any, error) {
	results, errs, turns := make(list, len(commands)), make([]error, len(commands)), make(chan struct{}, 8)
	var calls, begun sync.WaitGroup
	begun.Add(len(commands))
	for i, command := range commands {
		calls.Go(func() {
			ctx := ctx
			if burst {
				ctx = gatedContext{ctx, sync.OnceFunc(func() {
					begun.Done()
					begun.Wait()
					turns <- struct{}{}
				})}
				defer func() { <-turns }()
			}
			results[i], errs[i] = s.run(ctx, command.(list))
		})
	}
	calls.Wait()
	return results, errors.Join(errs...)
}

// gatedContext pauses a call when it sets its timeout, which it does after it has taken the session's tokens.
type gatedContext struct {
	context.Context
	wait func()
}

func (c gatedContext) Deadline() (time.Time, bool) {
	c.wait()
	return c.Context.Deadline()
}

// arguments are the arguments of a command.
type arguments list

func (a arguments) text(i int) string { return a[i].(string) }

// option returns an option of the command, which is a field of its last argument, or nil.
func (a arguments) option(name string) any {
	options, _ := a[len(a)-1].(object)
	return options[name]
}

// keyRange converts the prefix and the options of a listing.
func (a arguments) keyRange() client.Range {
	end, _ := a.option("end").(string)
	after, _ := a.option("after").(string)
	return client.Range{Prefix: a.text(0), After: after, End: end, Limit: int(integer(a.option("limit"))), Reverse: a.option("reverse") == true}
}

// options converts argument i, if there is one.
func (a arguments) options(i int) (options []client.Option) {
	if i >= len(a) {
		return nil
	}
	for name, value := range a[i].(object) {
		text, _ := value.(string)
		byName := map[string]client.Option{
			"ttl": client.TTL(seconds(value)), "min": client.AtLeast(integer(value)), "max": client.AtMost(integer(value)),
			"ifAbsent": client.IfAbsent(), "ifMatch": client.IfMatch(text), "ifValue": client.IfValue(value),
			"quorum": client.RequireQuorum(), "id": client.IdempotencyKey(text), "replicas": client.WaitForMajority(),
			"keepTtl": client.KeepTTL(), "ifRevision": client.IfRevision(client.Revision(text)),
		}
		switch option, ok := byName[name]; {
		case name == "ttl" && a[i].(object)["refresh"] == true:
			options = append(options, client.SlidingTTL(seconds(value)))
		case name == "id" && value == false:
			options = append(options, client.WithoutIdempotencyKey())
		case name == "replicas" && value == "all":
			options = append(options, client.WaitForAllReplicas())
		case name == "replicas" && value == "local":
			options = append(options, client.WaitForLocalMajority())
		case ok:
			options = append(options, option)
		}
	}
	return options
}

// parts converts argument i, if there is one, which is a list of changes.
func (a arguments) parts(i int) (parts []client.Part) {
	if i >= len(a) {
		return nil
	}
	changes := arguments(a[i].(list))
	for i, change := range changes {
		key, options, before := change.(object)["key"].(string), changes.options(i), len(parts)
		for action, value := range change.(object) {
			switch action {
			case "value":
				parts = append(parts, client.Put(key, value, options...))
			case "delete":
				parts = append(parts, client.Delete(key, options...))
			case "touch":
				parts = append(parts, client.Touch(key, seconds(change.(object)["ttl"]), options...))
			case "add":
				parts = append(parts, client.Add(key, integer(value), options...))
			case "insert":
				for _, element := range value.(list) {
					parts = append(parts, client.Insert(key, element, options...))
				}
			case "remove":
				for _, element := range value.(list) {
					parts = append(parts, client.Remove(key, element, options...))
				}
			}
		}
		if len(parts) == before {
			parts = append(parts, client.Check(key, options[0]))
		}
	}
	return parts
}

func integer(value any) int64 {
	n, _ := value.(float64)
	return int64(n)
}

func seconds(value any) time.Duration {
	n, _ := value.(float64)
	return time.Duration(n * float64(time.Second))
}

func texts(values any) (all []string) {
	for _, value := range values.(list) {
		all = append(all, value.(string))
	}
	return all
}
