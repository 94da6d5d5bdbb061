package main

import (
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
)

func newWatchCommand(env environment) *cobra.Command {
	k := &keyClient{env: env}
	var prefix, initial bool
	command := k.newKeyCommand(&cobra.Command{
		Use:   "watch KEY",
		Short: "Print the changes of a key until interrupted",
		Long: `watch prints three lines for each change: PUT or DELETE, the key, and the value. It may skip a value that is
overwritten quickly, and it continues at another node if its node fails. With --json, each line is a batch of changes
that leads to a consistent state, and has all of a transaction's watched keys or none.`,
		Args: func(cmd *cobra.Command, args []string) error { return checkKeyArgument(cmd, args, prefix) },
	}, func(ctx context.Context, args []string) error {
		known, show := watchedKeys{}, initial
		for step, err := range k.store.Watch(ctx, args[0]) {
			if err != nil {
				return err
			}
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
