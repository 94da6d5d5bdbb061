package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
)

const (
	watchCheckInterval = 250 * time.Millisecond
	watchWarningAge    = 5 * time.Second // a healthy watch lags by at most about 2 s
)

func newWatchCommand(env environment) *cobra.Command {
	k := &keyClient{env: env}
	var prefix, initial bool
	command := k.newKeyCommand(&cobra.Command{
		Use:   "watch KEY",
		Short: "Print the changes of a key until interrupted",
		Long: `watch prints three lines for each change: PUT or DELETE, the key, and the value. It may skip a value that is
overwritten quickly, and it continues at another node if its node fails. With --json, each line is a batch of changes
that leads to a consistent state, and has all of a transaction's watched keys or none.

A watch needs every shard to start, and fails if it cannot start within --timeout. Later it never gives up, but warns on
standard error while it is not up to date. It is causally consistent with every --consistency.`,
		Args: func(cmd *cobra.Command, args []string) error { return checkKeyArgument(cmd, args, prefix) },
	}, func(ctx context.Context, args []string) (err error) {
		ctx, stop := context.WithCancel(ctx)
		watcher, monitored := k.store.Watcher(args[0]), make(chan error)
		var started atomic.Bool
		go func() {
			err := k.monitorWatch(ctx, watcher, &started, args[0])
			stop()
			monitored <- err
		}()
		defer func() {
			stop()
			err = cmp.Or(<-monitored, err)
		}()
		known, show := watchedKeys{}, initial
		for step, err := range watcher.Steps(ctx) {
			if err != nil {
				return err
			}
			started.Store(true)
			step.Changes = slices.DeleteFunc(step.Changes, func(c client.Change) bool { return !prefix && c.Key != args[0] })
			if changes := known.apply(step); show {
				k.printChanges(changes)
			}
			if err := k.out.Flush(); err != nil {
				return err
			}
			show = true
		}
		return nil
	})
	command.Flags().BoolVar(&prefix, "prefix", false, "watch all keys that begin with KEY")
	command.Flags().BoolVar(&initial, "initial", false, "begin with a PUT for each existing key")
	return command
}

// monitorWatch reports on standard error when a watch falls behind and when it recovers, until ctx ends. It returns an
// error if the watch does not start in time.
func (k *keyClient) monitorWatch(ctx context.Context, watcher *client.Watcher, started *atomic.Bool, prefix string) error {
	for begin, warned := time.Now(), false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(watchCheckInterval):
		}
		switch age := min(watcher.Age(), time.Since(begin)); {
		case age > k.timeout && !started.Load():
			return fmt.Errorf("the watch did not start within %v: %s", k.timeout, k.diagnoseWatch(ctx, prefix))
		case age > watchWarningAge && !warned:
			warned = true
			fmt.Fprintf(k.env.stderr, "warning: the watch is not up to date: %s\n", k.diagnoseWatch(ctx, prefix))
		case age <= watchWarningAge && warned:
			warned = false
			fmt.Fprintln(k.env.stderr, "the watch is up to date again")
		}
	}
}

// diagnoseWatch returns the likely reason why a watch makes no progress. A listing needs the same shards, and its error
// names the one that is down. The client would retry the listing, and might report the error of a dead node instead.
func (k *keyClient) diagnoseWatch(ctx context.Context, prefix string) string {
	ctx, cancel := context.WithTimeout(ctx, watchWarningAge)
	defer cancel()
	if _, err := getOnce(ctx, k.web, k.nodeURL, "/key-value-store-keys?limit=1&prefix="+url.QueryEscape(prefix)); err != nil {
		return err.Error()
	}
	return "it may be waiting for a write of a node that is down; see kvnode status"
}

// watchedKeys holds the ETag of each existing key.
type watchedKeys map[string]string

// apply records a step and returns its changes. After a long interruption a watch starts over with all keys, and apply
// returns the difference.
func (w watchedKeys) apply(step client.Step) (changes []client.Change) {
	var before watchedKeys
	if step.All {
		before = maps.Clone(w)
		clear(w)
	}
	for _, c := range step.Changes {
		if c.Deleted {
			delete(w, c.Key)
		} else {
			w[c.Key] = c.Tag()
		}
		if !step.All || w[c.Key] != before[c.Key] {
			changes = append(changes, c)
		}
		delete(before, c.Key)
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		changes = append(changes, client.Change{Entry: client.Entry{Key: key}, Deleted: true})
	}
	return changes
}
