package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// maxValueInput is more than any node accepts. It stops an endless standard input.
const maxValueInput = 64 << 20

// checkKeyArgument requires one argument, which may be empty only if mayBeEmpty is set.
func checkKeyArgument(cmd *cobra.Command, args []string, mayBeEmpty bool) error {
	if len(args) == 1 && args[0] == "" && !mayBeEmpty {
		return usagef("the key must not be empty")
	}
	return exactArgs(1, cmd.Name()+" requires a key")(cmd, args)
}

func newGetCommand(env environment) *cobra.Command {
	k, prefix := &keyClient{env: env}, false
	command := k.newKeyCommand(&cobra.Command{
		Use:   "get KEY",
		Short: "Print a key and its value",
		Long: `get prints KEY and its value on a line each: a string as text, and any other value as JSON. Text with control
characters is quoted, except with --print-value-only into a file or a pipe. get exits with 1 if KEY does not exist.

With --prefix, get reads the keys page by page. Use kvnode export for a consistent snapshot.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if k.valueOnly && (k.keysOnly || k.asJSON) {
				return usagef("--print-value-only cannot be used with --keys-only or --json")
			}
			return checkKeyArgument(cmd, args, prefix)
		},
	}, func(ctx context.Context, args []string) error {
		if k.verbatim = k.valueOnly && !isTerminal(env.stdout); prefix {
			return k.list(ctx, args[0])
		}
		entry, exists, err := k.store.GetEntry(ctx, args[0])
		if err != nil {
			return err
		}
		if !exists {
			return fmt.Errorf("the key %.100q does not exist", args[0])
		}
		k.printEntry(entry)
		return nil
	})
	command.Flags().BoolVar(&prefix, "prefix", false, "print all keys that begin with KEY")
	command.Flags().BoolVar(&k.keysOnly, "keys-only", false, "print only the keys")
	command.Flags().BoolVar(&k.valueOnly, "print-value-only", false, "print only the values")
	return command
}

func newListCommand(env environment) *cobra.Command {
	k := &keyClient{env: env, keyPrinter: keyPrinter{keysOnly: true}}
	return k.newKeyCommand(&cobra.Command{
		Use:   "list [PREFIX]",
		Short: "List keys in byte order",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 {
				return usagef("list takes at most one prefix, got %d", len(args))
			}
			return nil
		},
	}, func(ctx context.Context, args []string) error { return k.list(ctx, strings.Join(args, "")) })
}

func (k *keyClient) list(ctx context.Context, prefix string) error {
	if k.keysOnly {
		for key, err := range k.store.Keys(ctx, prefix) {
			if err != nil {
				return err
			}
			k.printEntry(client.Entry{Key: key})
		}
		return nil
	}
	for entry, err := range k.store.Entries(ctx, prefix) {
		if err != nil {
			return err
		}
		k.printEntry(entry)
	}
	return nil
}

func newPutCommand(env environment) *cobra.Command {
	k := &keyClient{env: env}
	var asString bool
	var ttl time.Duration
	var value json.RawMessage
	command := k.newKeyCommand(&cobra.Command{
		Use:   "put KEY [VALUE]",
		Short: "Set the value of a key",
		Long: `put sets KEY to VALUE, or to the contents of standard input. Valid JSON, such as 7 or {"a":1}, is stored as that
JSON value, and other text as a string. Put -- before a key or value that begins with a dash.`,
		Args: func(cmd *cobra.Command, args []string) (err error) {
			switch {
			case len(args) < 1 || len(args) > 2:
				return usagef("put requires a key and at most one value; got %s", words.Counted(len(args), "argument"))
			case ttl <= 0 && cmd.Flags().Changed("ttl"):
				return usagef("--ttl must be positive, got %v", ttl)
			}
			return checkKeyArgument(cmd, args[:1], false)
		},
		PreRunE: func(_ *cobra.Command, args []string) (err error) {
			if len(args) == 2 {
				value, err = readValue(strings.NewReader(args[1]), asString)
				return err
			}
			in := bufio.NewReader(os.Stdin)
			if _, err := in.Peek(1); errors.Is(err, io.EOF) {
				return usagef(`standard input is empty; to store an empty string, pass "" as the value`)
			}
			value, err = readValue(in, asString)
			return err
		},
	}, func(ctx context.Context, args []string) error {
		var expiry client.Option
		if ttl > 0 {
			expiry = client.TTL(ttl)
		}
		if err := k.store.Put(ctx, args[0], value, expiry); err != nil {
			return err
		}
		if k.asJSON {
			k.printEntry(client.Entry{Key: args[0]})
		} else {
			fmt.Fprintln(k.out, "OK")
		}
		return nil
	})
	command.Flags().BoolVar(&asString, "string", false, "store the value as a string, even if it looks like JSON")
	command.Flags().DurationVar(&ttl, "ttl", 0, "delete the key after this time, such as 90s")
	return command
}

// readValue returns the JSON value for kvnode put.
func readValue(from io.Reader, asString bool) (json.RawMessage, error) {
	text, err := io.ReadAll(io.LimitReader(from, maxValueInput+1))
	trimmed := bytes.TrimSpace(bytes.TrimPrefix(text, []byte("\ufeff")))
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read the value: %w", err)
	case len(text) > maxValueInput:
		return nil, usagef("the value is larger than %d MiB", maxValueInput>>20)
	case !utf8.Valid(text):
		return nil, usagef("the value must be UTF-8 text; encode binary data, for example with base64")
	case asString:
	case json.Valid(trimmed):
		return trimmed, nil
	case bytes.IndexAny(trimmed, "{[") == 0:
		return nil, usagef("the value begins with %c, but is not valid JSON; pass --string to store it as text", trimmed[0])
	}
	quoted, err := words.JSON(string(text), "")
	return json.RawMessage(quoted), err
}

func newDeleteCommand(env environment) *cobra.Command {
	k, prefix := &keyClient{env: env}, false
	command := k.newKeyCommand(&cobra.Command{
		Use:     "delete KEY",
		Aliases: []string{"del"},
		Short:   "Delete a key, and print the number of deleted keys",
		Args:    func(cmd *cobra.Command, args []string) error { return checkKeyArgument(cmd, args, false) },
	}, func(ctx context.Context, args []string) error {
		keys, deleted := func(yield func(string, error) bool) { yield(args[0], nil) }, 0
		if prefix {
			keys = k.store.Keys(ctx, args[0])
		}
		for key, err := range keys {
			existed := false
			if err == nil {
				existed, err = k.store.Delete(ctx, key)
			}
			switch {
			case err != nil && deleted > 0:
				return fmt.Errorf("%w (after deleting %s)", err, words.Counted(deleted, "key"))
			case err != nil:
				return err
			case existed:
				deleted++
			}
		}
		if k.asJSON {
			fmt.Fprintf(k.out, "{\"deleted\":%d}\n", deleted)
		} else {
			fmt.Fprintln(k.out, deleted)
		}
		return nil
	})
	command.Flags().BoolVar(&prefix, "prefix", false, "delete all keys that begin with KEY, one at a time")
	return command
}
