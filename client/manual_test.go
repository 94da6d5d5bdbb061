package client_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// These functions contain, line by line, the examples of counters, transactions, leases and ranges in
// docs/store/clients.md.

func buy(ctx context.Context, store *client.Store) error {
	left, err := store.Add(ctx, "stock/tea", -3, client.AtLeast(0))
	if errors.Is(err, client.NotMet) {
		return fmt.Errorf("only %d are left", left)
	} else if err != nil {
		return err
	}
	return store.Insert(ctx, "cart/ada", "tea")
}

func transfer(ctx context.Context, store *client.Store) error {
	results, err := store.Write(ctx,
		client.Add("account/ada", -30, client.AtLeast(0)),
		client.Add("account/bo", 30),
		client.Check("frozen/ada", client.IfAbsent()))
	if failed, ok := errors.AsType[*client.Error](err); ok && failed.Code == client.NotMet {
		return fmt.Errorf("%s forbids the transfer", failed.Key)
	}
	left := results["account/ada"].Count
	return errors.Join(err, store.Put(ctx, "left", left))
}

func publish(ctx context.Context, store *client.Store) error {
	_, err := client.Update(ctx, store, "record", func(n int, _ bool) (int, error) { return max(n, 17), nil })
	if err != nil {
		return err
	}
	_, err = store.Transact(ctx, []string{"draft"}, func(read map[string]client.Entry) ([]client.Part, error) {
		draft, exists := read["draft"]
		if !exists {
			return nil, errors.New("there is no draft")
		}
		return []client.Part{client.Put("post", draft.Value), client.Delete("draft")}, nil
	})
	return err
}

//nolint:errcheck // a deferred Release, as the manual has it
func doJob(ctx context.Context, store *client.Store) error {
	me, work := "ada", func(ctx context.Context) bool { return ctx.Err() == nil }
	// Take the job, if it is still there.
	lease, err := store.TryAcquire(ctx, "taken/7", me, 15*time.Second, client.Check("job/7", client.IfExists()))
	if err != nil {
		return err
	}
	defer lease.Release(ctx)
	result := work(lease.Context())

	// Write only as the holder.
	if err := store.Put(ctx, "progress/7", "nearly done", client.Holding(lease)); err != nil {
		return err
	}
	// End the job together with its lease.
	return lease.Release(ctx, client.Delete("job/7"), client.Put("result/7", result))
}

func browse(ctx context.Context, store *client.Store) error {
	var shown []string
	show := func(entry client.Entry) { shown = append(shown, entry.Key) }
	exists, err := store.Touch(ctx, "login/ada", time.Hour)
	if err != nil || !exists {
		return errors.Join(err, errors.New("log in again"))
	}
	if err := store.Put(ctx, "login/ada", "admin", client.KeepTTL()); err != nil {
		return err
	}
	latest := client.Range{Prefix: "log/", End: "log/2027", Reverse: true, Limit: 10}
	for entry, err := range store.RangeEntries(ctx, latest) {
		if err != nil {
			return err
		}
		show(entry)
	}
	_, err = store.DeletePrefix(ctx, "log/")
	return errors.Join(err, errOf(store.Write(ctx, client.Put("shown", shown), client.Delete("login/ada"))))
}

// TestManual runs each example twice. The second call must fail, because the first has used up its precondition.
func TestManual(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t).Client(), t.Context()
	wantErr(t, store.PutAll(ctx, map[string]any{"stock/tea": 5, "account/ada": 50, "draft": "hello", "job/7": 1}), nil)
	wantErr(t, store.PutAll(ctx, map[string]any{"login/ada": "user", "log/2025": 1, "log/2026": 2, "log/2027": 3}), nil)
	for wantText, call := range map[string]call{
		"only 2 are left": buy, "account/ada forbids": transfer, "no draft": publish, `key "job/7"`: doJob, "log in again": browse,
	} {
		wantErr(t, call(ctx, store), nil)
		if err := call(ctx, store); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("%v, want %q", err, wantText)
		}
	}
	wantValues(ctx, t, store, map[string]string{
		"stock/tea": "2", "cart/ada": `["tea"]`, "left": "20", "account/bo": "30", "record": "17", "post": `"hello"`, "result/7": "true", "taken/7": "",
		"shown": `["log/2026","log/2025"]`, "log/2027": "",
	})
}

// TestManualIsRun checks that every line of those examples appears in this file.
func TestManualIsRun(t *testing.T) {
	manual, err := os.ReadFile("../docs/store/clients.md")
	wantErr(t, err, nil)
	own, err := os.ReadFile("manual_test.go")
	wantErr(t, err, nil)
	_, sections, _ := strings.Cut(string(manual), "### Counters and sets")
	sections, _, _ = strings.Cut(sections, "### A cache")
	blocks := strings.Split(sections, "```go\n")[1:]
	if len(blocks) != 5 {
		t.Fatalf("the manual has %d pieces of code", len(blocks))
	}
	for _, block := range blocks {
		code, _, _ := strings.Cut(block, "```")
		for line := range strings.Lines(code) {
			if !strings.Contains(string(own), strings.TrimSpace(line)) {
				t.Errorf("the manual has a line that is not run: %s", line)
			}
		}
	}
}
