package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
)

// checkKeyArgument requires one argument, which may be empty only if mayBeEmpty is set.
func checkKeyArgument(cmd *cobra.Command, args []string, mayBeEmpty bool) error {
	if len(args) == 1 && args[0] == "" && !mayBeEmpty {
		return usagef("the key must not be empty")
	}
	return exactArgs(1, cmd.Name()+" requires a key")(cmd, args)
}

func missingKeyError(key string) error { return fmt.Errorf("the key %.100q does not exist", key) }

func newGetCommand(env environment) *cobra.Command {
	k := &keyClient{env: env}
	prefix := false
	var keys client.Listing
	var output string
	command := k.newKeyCommand(&cobra.Command{
		Use:   "get KEY",
		Short: "Print a key and its value",
		Long: `get prints KEY and its value on a line each: a string as text, and any other value as JSON. Text with control
characters is quoted, except with --print-value-only into a file or a pipe. get exits with 1 if KEY does not exist.

With --prefix, get reads the keys page by page. Use kvnode export for a consistent snapshot.`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case k.valueOnly && (k.keysOnly || k.asJSON):
				return usagef("--print-value-only cannot be used with --keys-only or --json")
			case k.tags && (k.keysOnly || k.valueOnly):
				return usagef("--tags cannot be used with --keys-only or --print-value-only")
			case k.revisions && (k.keysOnly || k.valueOnly):
				return usagef("--print-revision cannot be used with --keys-only or --print-value-only")
			case cmd.Flags().Changed("output") && output == "":
				return usagef("--output must not be empty")
			case output != "" && cmp.Or(prefix, k.asJSON, k.keysOnly, k.valueOnly, k.tags, k.revisions):
				return usagef("--output cannot be used with --prefix, or with flags for the output format")
			case output == stdioName && isTerminal(env.stdout):
				return usagef("--output - does not write to a terminal; redirect it, or name a file")
			case !prefix && slices.ContainsFunc([]string{"after", "end", "limit", "reverse"}, cmd.Flags().Changed):
				return usagef("--after, --end, --limit and --reverse require --prefix")
			}
			return checkKeyArgument(cmd, args, prefix)
		},
	}, func(ctx context.Context, args []string) error {
		k.verbatim = k.valueOnly && !isTerminal(env.stdout)
		if prefix {
			keys.Prefix = args[0]
			return k.list(ctx, keys)
		}
		item, exists, err := k.store.GetItem(ctx, args[0])
		if err != nil {
			return err
		}
		if !exists {
			return missingKeyError(args[0])
		}
		if output != "" {
			return k.writeFileValue(output, item.Value)
		}
		return k.printItem(item)
	})
	command.Flags().BoolVar(&prefix, "prefix", false, "print all keys that begin with KEY")
	command.Flags().BoolVar(&k.keysOnly, "keys-only", false, "print only the keys")
	command.Flags().BoolVar(&k.valueOnly, "print-value-only", false, "print only the values")
	command.Flags().BoolVar(&k.tags, "tags", false, "also print the tag of each value, for --if-match")
	command.Flags().BoolVar(&k.revisions, printRevisionFlag, false, "also print the revision of each key, for --if-revision")
	command.Flags().StringVar(&output, "output", "", "write the bytes of the value to `FILE`, or with - to standard output")
	addRangeFlags(command, &keys.Range)
	return command
}

func newListCommand(env environment) *cobra.Command {
	k := &keyClient{env: env, keysOnly: true}
	var keys client.Listing
	command := k.newKeyCommand(&cobra.Command{
		Use:   "list [PREFIX]",
		Short: "List keys in byte order",
		Args: func(cmd *cobra.Command, args []string) error {
			if keys.Delimiter == "" && cmd.Flags().Changed("delimiter") {
				return usagef("--delimiter must not be empty")
			}
			if len(args) > 1 {
				return usagef("list takes at most one prefix, got %d", len(args))
			}
			return nil
		},
	}, func(ctx context.Context, args []string) error {
		keys.Prefix = strings.Join(args, "")
		return k.list(ctx, keys)
	})
	command.Flags().StringVar(&keys.Delimiter, "delimiter", "", "list a directory: cut each key after the first `TEXT` that follows PREFIX")
	addRangeFlags(command, &keys.Range)
	return command
}

// addRangeFlags adds the flags that set the bounds and the order of r.
func addRangeFlags(command *cobra.Command, r *client.Range) {
	command.Flags().StringVar(&r.After, "after", "", "only keys greater than `KEY`")
	command.Flags().StringVar(&r.End, "end", "", "only keys less than `KEY`")
	command.Flags().IntVar(&r.Limit, "limit", 0, "print at most `N` keys")
	command.Flags().BoolVar(&r.Reverse, "reverse", false, "print the keys in descending order")
	command.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if r.Limit <= 0 && cmd.Flags().Changed("limit") {
			return usagef("--limit must be positive, got %d", r.Limit)
		}
		return nil
	}
}

func (k *keyClient) list(ctx context.Context, keys client.Listing) error {
	keys.KeysOnly = k.keysOnly
	for item, err := range k.store.List(ctx, keys) {
		if err != nil {
			return err
		}
		if err := k.printItem(item); err != nil {
			return err
		}
	}
	return nil
}
