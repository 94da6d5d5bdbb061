package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
)

// Timeouts of the request that finds out why a watch does not start, or has stalled.
const (
	watchDiagnosisTimeout = 5 * time.Second
	stallDiagnosisTimeout = 2 * time.Second
)

// watchCommand holds the flags of "kvnode watch".
type watchCommand struct {
	*keyClient
	prefix, initial bool
	resumable       bool // --position was given, even if it is empty
	position        string
}

func newWatchCommand(env environment) *cobra.Command {
	w := &watchCommand{keyClient: &keyClient{env: env}}
	command := w.newKeyCommand(&cobra.Command{
		Use:   "watch KEY...",
		Short: "Print the changes of keys until interrupted",
		Long: `watch prints three lines for each change: PUT or DELETE, the key, and the value. It may skip a value that is
overwritten quickly, and it continues at another node if its node fails. With --json, each line is a batch of changes
that leads to a consistent state, and has all of a transaction's watched keys or none.

With --json and --position, each line also has the position from which a later command can resume, and so has a last
line after an interrupt. Begin with --position "". A line with "all":true lists all keys, and replaces the earlier ones.

A watch needs the shards of its keys to start, or with --prefix every shard, and fails if it cannot start within
--timeout. Later it never gives up, but warns on standard error while it is not up to date. It is causally consistent
with every --consistency.`,
		Args: w.checkArguments,
	}, w.run)
	command.Flags().BoolVar(&w.prefix, "prefix", false, "watch all keys that begin with KEY")
	command.Flags().BoolVar(&w.initial, "initial", false, "begin with a PUT for each existing key")
	command.Flags().BoolVar(&w.revisions, printRevisionFlag, false, "also print the revision of each change")
	command.Flags().StringVar(&w.position, "position", "", "resume from this position, and print positions; requires --json")
	return command
}

func (w *watchCommand) checkArguments(cmd *cobra.Command, args []string) error {
	w.resumable = cmd.Flags().Changed("position")
	switch {
	case w.resumable && !w.asJSON:
		return usagef("--position requires --json")
	case w.prefix || len(args) == 0:
		return checkKeyArgument(cmd, args, w.prefix)
	case slices.Contains(args, ""):
		return usagef("the key must not be empty")
	}
	return nil
}

// run prints the changes until ctx ends. It returns an error if the watch does not start in time.
func (w *watchCommand) run(ctx context.Context, args []string) error {
	config := client.WatchConfig{Keys: args}
	if w.prefix {
		config = client.WatchConfig{Prefix: args[0]}
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	config.Position = w.position
	config.Revisions = w.revisions
	config.OnStall = func(stall *client.Error) {
		text := "the watch is up to date again"
		if stall != nil {
			text = "warning: the watch is not up to date: " + w.explainStall(running, config, stall)
		}
		if running.Err() == nil {
			fmt.Fprintln(w.env.stderr, text)
		}
	}
	watcher := w.store.NewWatcher(config)
	startTimer := time.AfterFunc(w.timeout, func() {
		if watcher.Age() == math.MaxInt64 { // a resumed watch may start without a step
			stop()
		}
	})
	defer startTimer.Stop()
	known := watchedKeys{}
	show := w.initial
	for next, err := range watcher.Steps(running) {
		if err != nil {
			return err
		}
		startTimer.Stop()
		step := watchedStep{all: next.All}
		for i, revision := range watcher.StepRevisions() {
			c := next.Changes[i]
			if w.revisions && revision == "" && !c.Deleted {
				return errNoRevision
			}
			step.changes = append(step.changes, watchedChange{c, revision})
		}
		if w.resumable {
			w.printStep(step, watcher.StepPosition())
		} else if changes := known.apply(step); show {
			w.printStep(watchedStep{changes: changes}, "")
		}
		if err := w.out.Flush(); err != nil {
			return err
		}
		show = true
	}
	if ctx.Err() == nil {
		const guess = "it may be waiting for a write of a node that is down; see kvnode status"
		return fmt.Errorf("the watch did not start within %v: %s", w.timeout, cmp.Or(w.diagnose(ctx, config), guess))
	}
	if w.resumable {
		w.printStep(watchedStep{}, watcher.Position())
	}
	return w.out.Flush()
}

// explainStall returns the reason for a stall. It prefers a diagnosis, unless the node that is asked for it is down.
func (w *watchCommand) explainStall(ctx context.Context, config client.WatchConfig, stall *client.Error) string {
	ctx, cancel := context.WithTimeout(ctx, stallDiagnosisTimeout)
	defer cancel()
	diagnosis := w.diagnose(ctx, config)
	if diagnosis == "" || strings.HasPrefix(diagnosis, w.nodeURL) {
		return stall.Reason
	}
	return diagnosis
}

// diagnose returns the error of a read that needs the same shards as a watch, or "". It names the shard that is down.
// The client would retry the read, and might report the error of a dead node instead.
func (w *watchCommand) diagnose(ctx context.Context, config client.WatchConfig) string {
	ctx, cancel := context.WithTimeout(ctx, watchDiagnosisTimeout)
	defer cancel()
	query := url.Values{"limit": {"1"}, "prefix": {config.Prefix}}
	if config.Keys != nil {
		const most = 16 // so that they fit into a URL
		query = url.Values{"key": config.Keys[:min(most, len(config.Keys))]}
	}
	if _, err := getOnce(ctx, w.web, w.nodeURL, "/key-value-store-keys?"+query.Encode()); err != nil {
		return err.Error()
	}
	return ""
}

// watchedStep is a step of a watch with its revisions.
type watchedStep struct {
	all     bool
	changes []watchedChange
}

type watchedChange struct {
	client.Change
	revision client.Revision // empty without --print-revision
}

// watchedKeys holds the ETag of each existing key, followed by its revision.
type watchedKeys map[string]string

// apply records a step and returns its changes. After a long interruption a watch starts over with all keys, and apply
// returns the difference.
func (w watchedKeys) apply(step watchedStep) (changes []watchedChange) {
	var before watchedKeys
	if step.all {
		before = maps.Clone(w)
		clear(w)
	}
	for _, c := range step.changes {
		if c.Deleted {
			delete(w, c.Key)
		} else {
			w[c.Key] = c.Tag() + string(c.revision)
		}
		if !step.all || w[c.Key] != before[c.Key] {
			changes = append(changes, c)
		}
		delete(before, c.Key)
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		changes = append(changes, watchedChange{Key: key, Deleted: true})
	}
	return changes
}
