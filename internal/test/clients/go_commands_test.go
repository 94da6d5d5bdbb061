package clients

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/examples"
)

var (
	errUnknownCommand = errors.New("unknown command")
	errRefused        = errors.New("the key is missing") // returned by the callbacks of Update and Transact
)

func (s *goSession) run(ctx context.Context, command arguments) (any, error) {
	if setting, ok := command.option("consistency").(string); ok {
		ctx = client.WithConsistency(ctx, client.Consistency(setting))
	}
	for _, group := range []func(context.Context, string, arguments) (any, error){
		s.runSession, s.runRead, s.runWatch, s.runWrite, s.runUpdate, s.runItems, s.runBytes, s.runLease, s.runExample,
	} {
		if result, err := group(ctx, command.text(0), command[1:]); !errors.Is(err, errUnknownCommand) {
			return result, err
		}
	}
	return nil, fmt.Errorf("%w %q", errUnknownCommand, command[0])
}

func (s *goSession) runSession(ctx context.Context, command string, a arguments) (result any, err error) {
	switch command {
	case "session":
		s.driver.sessions[a.text(0)] = &goSession{Store: s.Store, driver: s.driver, ctx: client.WithSession(ctx, a.text(1))}
	case "seen":
		result = client.SessionState(ctx)
	case "merge":
		s.ctx = client.WithSession(ctx, client.SessionState(ctx), a.text(0))
	case "together", "burst":
		return s.together(ctx, a, command == "burst")
	case "reached":
		n := 0
		for range s.transport.reached.Range {
			n++
		}
		result = n
	case "serve", "serve cookies":
		middleware := client.Handler
		if command == "serve cookies" {
			middleware = client.CookieHandler
		}
		server := httptest.NewServer(middleware(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			seen := client.SessionState(r.Context())
			if _, err := s.Add(r.Context(), "visits", 1); err == nil {
				fmt.Fprint(w, seen)
			}
		})))
		s.driver.t.Cleanup(server.Close)
		result = list{server.URL}
	case "call":
		return callService(ctx, a.text(0))
	default:
		err = errUnknownCommand
	}
	return result, err
}

func callService(ctx context.Context, url string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return "", err
	}
	response, err := client.Transport{}.RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func shown(e client.Entry) any { return entry(e.Key, e.Value, !e.Expires.IsZero()) }

func collect[T any](items iter.Seq2[T, error], convert func(T) any) (list, error) {
	all := list{}
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		all = append(all, convert(item))
	}
	return all, nil
}

func (s *goSession) runRead(ctx context.Context, command string, a arguments) (result any, err error) {
	switch command {
	case "get":
		result = "absent"
		_, err = s.Get(ctx, a.text(0), &result)
		return result, err
	case "entry":
		e, _, err := s.GetEntry(ctx, a.text(0))
		return shown(e), err
	case "expiry":
		e, _, err := s.GetEntry(ctx, a.text(0))
		return max(0, e.Expires.Unix()), err
	case "tag":
		e, _, err := s.GetEntry(ctx, a.text(0))
		return e.Tag(), err
	case "listed tags":
		read, errRead := s.Read(ctx, a.text(0))
		tags, errList := collect(s.Entries(ctx, a.text(0)), func(e client.Entry) any { return e.Tag() })
		watched, errWatch, _ := s.nextStep()
		e := read[a.text(0)]
		return append(tags, e.Tag(), watched.Changes[0].Tag()), errors.Join(errRead, errList, errWatch)
	case "read":
		read, err := s.Read(ctx, texts(a[0])...)
		values := object{}
		for key, e := range read {
			values[key] = e.Value
		}
		return values, err
	case "keys":
		return collect(s.RangeKeys(ctx, a.keyRange()), func(key string) any { return key })
	case "entries":
		return collect(s.RangeEntries(ctx, a.keyRange()), shown)
	case "snapshot":
		entries, err := s.Snapshot(ctx, a.text(0))
		all := list{}
		for _, e := range entries {
			all = append(all, shown(e))
		}
		return all, err
	}
	return nil, errUnknownCommand
}

// watchConfig converts the arguments of a watch, and starts a new log of stalls.
func (s *goSession) watchConfig(a arguments) (config client.WatchConfig) {
	if keys, ok := a[0].(list); ok {
		config.Keys = append([]string{}, texts(keys)...)
	} else {
		config.Prefix = a.text(0)
	}
	config.Position, _ = a.option("position").(string)
	config.Revisions = true
	stalls := new(callbackLog)
	s.stalls = stalls
	config.OnStall = func(stall *client.Error) {
		if stall == nil {
			stalls.add("recovered")
		} else {
			stalls.add(stall.Reason)
		}
	}
	return config
}

func (s *goSession) runWatch(ctx context.Context, command string, a arguments) (result any, err error) {
	switch command {
	case "watch":
		s.watcher = s.NewWatcher(s.watchConfig(a))
		s.nextStep, s.unwatch = iter.Pull2(s.watcher.Steps(ctx))
		s.driver.t.Cleanup(s.unwatch)
	case "step":
		next, err, ok := s.nextStep()
		changes := object{}
		for _, change := range next.Changes {
			if changes[change.Key] = change.Value; change.Deleted {
				changes[change.Key] = "deleted"
			}
		}
		if ok {
			return step(next.All, changes), err
		}
	case "step position":
		_, err, _ := s.nextStep()
		return s.watcher.StepPosition(), err
	case "step revision":
		_, err, _ := s.nextStep()
		return s.watcher.StepRevisions()[0], err
	case "position":
		result = s.watcher.Position()
	case "stalls":
		result = s.stalls.drain()
	case "fresh":
		result = s.watcher.Age() < 2*time.Second
	case "close":
		s.Close()
	case "unwatch":
		s.unwatch()
	default:
		err = errUnknownCommand
	}
	return result, err
}

func (s *goSession) runWrite(ctx context.Context, command string, a arguments) (any, error) {
	switch command {
	case "put":
		return true, s.Put(ctx, a.text(0), a[1], a.options(2)...)
	case "put NaN":
		return true, s.Put(ctx, a.text(0), math.NaN())
	case "delete":
		return s.Delete(ctx, a.text(0), a.options(1)...)
	case "add":
		return s.Add(ctx, a.text(0), integer(a[1]), a.options(2)...)
	case "insert":
		return nil, s.Insert(ctx, a.text(0), a[1], a.options(2)...)
	case "remove":
		return nil, s.Remove(ctx, a.text(0), a[1], a.options(2)...)
	case "touch":
		return s.Touch(ctx, a.text(0), seconds(a[1]), a.options(2)...)
	case "delete prefix":
		return s.DeletePrefix(ctx, a.text(0))
	case "write", "write holding", "committed", "removed":
		return s.write(ctx, command, a)
	}
	return nil, errUnknownCommand
}

func (s *goSession) runItems(ctx context.Context, command string, a arguments) (result any, err error) {
	switch command {
	case "revisions":
		got, _, errGet := s.GetItem(ctx, a.text(0))
		read, errRead := s.ReadItems(ctx, a.text(0))
		listed, errList := collect(s.List(ctx, client.Listing{Range: a.keyRange()}), func(i client.Item) any { return i.Revision })
		return append(listed, got.Revision, read[a.text(0)].Revision), errors.Join(errGet, errRead, errList)
	case "write revision":
		var revision client.Revision
		key := a.option("key").(string)
		options := append(a.options(0), client.ReturnRevision(&revision))
		if a.option("delete") == true {
			_, err = s.Delete(ctx, key, options...)
		} else {
			err = s.Put(ctx, key, a.option("value"), options...)
		}
		if errors.Is(err, client.NotMet) {
			return "not met at " + revision, nil
		}
		result = revision
	case "swap":
		result = "absent"
		err = s.Put(ctx, a.text(0), a[1], client.Previous(&result))
	case "take":
		result = "absent"
		_, err = s.Take(ctx, a.text(0), &result, a.options(1)...)
	case "names":
		listing := client.Listing{Range: a.keyRange(), Delimiter: a.option("delimiter").(string), KeysOnly: true}
		return collect(s.List(ctx, listing), func(i client.Item) any { return i.Key })
	case "directory":
		return collect(s.List(ctx, client.Listing{Range: a.keyRange(), Delimiter: "/"}), func(i client.Item) any {
			if i.IsPrefix {
				return i.Key
			}
			return shown(i.Entry)
		})
	default:
		err = errUnknownCommand
	}
	return result, err
}

// runBytes runs the commands whose first argument names a method. Their data is hexadecimal.
func (s *goSession) runBytes(ctx context.Context, command string, a arguments) (_ any, err error) {
	var value client.Bytes
	if command == "put bytes" {
		value.ContentType = a.text(3)
		if value.Data, err = hex.DecodeString(a.text(2)); err != nil {
			return nil, err
		}
	} else if command != "get bytes" {
		return nil, errUnknownCommand
	}
	switch key := a.text(1); a.text(0) {
	case "put":
		return nil, s.Put(ctx, key, value)
	case "write":
		return s.Write(ctx, client.Put(key, &value))
	case "get":
		_, err = s.Get(ctx, key, &value)
	case "take":
		_, err = s.Take(ctx, key, &value)
	case "read":
		read, errRead := s.Read(ctx, key)
		e := read[key]
		err = errors.Join(errRead, e.Decode(&value))
	}
	return list{hex.EncodeToString(value.Data), value.ContentType}, err
}

// orRefused returns the result of a command whose callback may refuse to write.
func orRefused(result any, err error) (any, error) {
	if errors.Is(err, errRefused) {
		return "refused", nil
	}
	return result, err
}

func (s *goSession) runUpdate(ctx context.Context, command string, a arguments) (any, error) {
	switch command {
	case "update":
		return client.Update(ctx, s.Store, a.text(0), func(n int64, _ bool) (int64, error) { return n + integer(a[1]), nil }, a.options(2)...)
	case "increment existing":
		return orRefused(client.Update(ctx, s.Store, a.text(0), func(n int64, exists bool) (int64, error) {
			if !exists {
				return 0, errRefused
			}
			return n + 1, nil
		}))
	case "publish":
		_, err := s.Transact(ctx, []string{a.text(0)}, func(read map[string]client.Entry) ([]client.Part, error) {
			draft, exists := read[a.text(0)]
			if !exists {
				return nil, errRefused
			}
			return []client.Part{client.Put(a.text(1), draft.Value), client.Delete(a.text(0))}, nil
		})
		return orRefused("published", err)
	case "update away":
		_, err := client.Update(ctx, s.Store, a.text(0), func(int, bool) (int, error) { return 0, client.ErrDelete })
		return true, err
	case "sum":
		_, err := s.Transact(ctx, texts(a[1]), func(read map[string]client.Entry) ([]client.Part, error) {
			sum := 0.0
			for _, e := range read {
				var n float64
				if err := e.Decode(&n); err != nil {
					return nil, err
				}
				sum += n
			}
			return append(a.parts(2), client.Put(a.text(0), sum)), nil
		})
		return nil, err
	}
	return nil, errUnknownCommand
}

func (s *goSession) write(ctx context.Context, command string, a arguments) (all list, err error) {
	parts := a.parts(0)
	for _, option := range a.options(1) {
		parts = append(parts, option)
	}
	if command == "write holding" {
		parts = append(parts, client.Holding(s.lease))
	}
	results, err := s.Write(ctx, parts...)
	for _, change := range a[0].(list) {
		key := change.(object)["key"].(string)
		switch r := results[key]; {
		case command == "committed":
			all = append(all, r.Committed)
		case command == "removed":
			all = append(all, r.Removed)
		case change.(object)["add"] != nil:
			all = append(all, result(key, r.Existed, r.Count))
		default:
			all = append(all, result(key, r.Existed, nil))
		}
	}
	return all, err
}

func (s *goSession) runLease(ctx context.Context, command string, a arguments) (_ any, err error) {
	var lease *client.Lease
	switch command {
	case "try acquire":
		lease, err = s.TryAcquire(ctx, a.text(0), a[1], seconds(a[2]), a.parts(3)...)
	case "acquire":
		waiting, cancel := context.WithCancel(ctx)
		defer time.AfterFunc(seconds(a[3]), cancel).Stop()
		lease, err = s.Acquire(waiting, a.text(0), a[1], seconds(a[2]), a.parts(4)...)
	case "take turn":
		if lease, err = s.Acquire(ctx, a.text(0), "worker", time.Minute); err != nil {
			return nil, err
		}
		return lease.FencingToken(), lease.Release(ctx)
	case "ended":
		return s.lease.Context().Err() != nil, nil
	case "release":
		return nil, s.lease.Release(ctx, a.parts(0)...)
	default:
		err = errUnknownCommand
	}
	if err != nil {
		return nil, err
	}
	s.lease = lease
	return lease.FencingToken(), nil
}

func (s *goSession) runExample(ctx context.Context, command string, a arguments) (any, error) {
	switch bank := (examples.Bank{Store: s.Store}); command {
	case "open accounts":
		balances := examples.Balances{}
		for name, amount := range a[0].(object) {
			balances[name] = integer(amount)
		}
		return nil, bank.Open(ctx, balances)
	case "transfer":
		return bank.Transfer(ctx, a.text(0), a.text(1), integer(a[2]))
	case "balances":
		return bank.List(ctx)
	case "submit":
		return nil, examples.Queue{Store: s.Store}.Submit(ctx, a.text(0))
	case "drain":
		return nil, examples.Queue{Store: s.Store, Lease: seconds(a[0])}.Drain(ctx, "worker", func(_ context.Context, job string) ([]client.Part, error) {
			return []client.Part{client.Add("finished/"+job, 1)}, nil
		})
	case "allow":
		quota, err := examples.RateLimiter{Store: s.Store, Limit: integer(a[0]), Window: seconds(a[1])}.Allow(ctx, "ada")
		return list{quota.Allowed, quota.Remaining, quota.Reset}, err
	}
	return nil, errUnknownCommand
}
