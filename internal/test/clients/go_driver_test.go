package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// newGoDriver returns a driver for the Go client, which runs in this process.
func newGoDriver(t *testing.T) *driver {
	t.Helper()
	responses, w := io.Pipe()
	t.Cleanup(func() { must(t, responses.Close()) })
	g := &goDriver{t: t, responses: json.NewEncoder(w), stores: map[string]*client.Store{}, sessions: map[string]context.Context{}}
	return &driver{t: t, in: g, out: json.NewDecoder(responses)}
}

// goDriver implements those commands of testdata/driver.* that sizeCases use.
type goDriver struct {
	t         *testing.T
	responses *json.Encoder
	stores    map[string]*client.Store
	sessions  map[string]context.Context
	nextStep  func() (client.Step, error, bool)
}

// Write runs one command.
func (g *goDriver) Write(line []byte) (int, error) {
	var command list
	if err := json.Unmarshal(line, &command); err != nil {
		return 0, err
	}
	result, err := g.run(g.sessions[command[0].(string)], command[0].(string), command[1].(string), command[2:])
	response := object{"result": result}
	if failure, ok := errors.AsType[*client.Error](err); ok {
		response = object{"error": failure.Code, "text": err.Error()}
	} else if err != nil {
		return 0, err
	}
	go func() { _ = g.responses.Encode(response) }() // the reader reports a missing response
	return len(line), nil
}

func (g *goDriver) run(ctx context.Context, name, command string, args list) (result any, err error) {
	store := g.stores[name]
	text := func(i int) string { return args[i].(string) }
	switch command {
	case "open":
		timeout := time.Duration(args[1].(object)["timeout"].(float64)) * time.Second
		nodes := texts(args[0])
		transport := &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if !slices.Contains(nodes, "http://"+address) { // as with the option discover=false of the other clients
				return nil, fmt.Errorf("%s is behind the proxy", address)
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		}}
		if store, err = client.New(client.Config{Nodes: nodes, Transport: transport, Patience: timeout}); err == nil {
			g.t.Cleanup(store.Close)
			g.stores[name], g.sessions[name] = store, client.WithSession(g.t.Context())
		}
		return nil, err
	case "session":
		g.stores[text(0)], g.sessions[text(0)] = store, client.WithSession(g.t.Context(), text(1))
		return result, nil
	case "seen":
		return client.SessionState(ctx), nil
	case "together", "burst":
		errs, turns := make([]error, len(args)), make(chan struct{}, 8)
		var calls, begun sync.WaitGroup
		begun.Add(len(args))
		for i, call := range args {
			calls.Go(func() {
				ctx := ctx
				if command == "burst" {
					ctx = gatedContext{ctx, sync.OnceFunc(func() {
						begun.Done()
						begun.Wait()
						turns <- struct{}{}
					})}
					defer func() { <-turns }()
				}
				_, errs[i] = g.run(ctx, name, call.(list)[0].(string), call.(list)[1:])
			})
		}
		calls.Wait()
		return nil, errors.Join(errs...)
	case "try acquire":
		_, err = store.TryAcquire(ctx, text(0), args[1], time.Duration(args[2].(float64))*time.Second)
		return nil, err
	case "get":
		result = "absent"
		_, err = store.Get(ctx, text(0), &result)
		return result, err
	case "put":
		if len(args) > 2 && args[2].(object)["id"] == false {
			return nil, store.Put(ctx, text(0), args[1], client.WithoutIdempotencyKey())
		}
		return nil, store.Put(ctx, text(0), args[1])
	case "delete":
		return store.Delete(ctx, text(0))
	case "add":
		return store.Add(ctx, text(0), int64(args[1].(float64)))
	case "read":
		return store.Read(ctx, texts(args[0])...)
	case "keys":
		var keys []string
		for key, err := range store.Keys(ctx, text(0)) {
			if err != nil {
				return nil, err
			}
			keys = append(keys, key)
		}
		return keys, nil
	case "watch":
		next, stop := iter.Pull2(store.Watch(ctx, text(0)))
		g.t.Cleanup(stop)
		g.nextStep = next
		return result, nil
	case "step":
		next, err, _ := g.nextStep()
		changes := object{}
		for _, change := range next.Changes {
			changes[change.Key] = change.Value
		}
		return step(next.All, changes), err
	}
	return nil, fmt.Errorf("unknown command %q", command)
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

func texts(values any) (all []string) {
	for _, value := range values.(list) {
		all = append(all, value.(string))
	}
	return all
}
