package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// maxValueInput is more than any node accepts. It stops an endless standard input.
const maxValueInput = 64 << 20

const conditionHelp = `

With a condition such as --if-absent, the write needs a quorum. If the condition does not hold, nothing is written, and
the exit code is 4.`

// conditionFlags are the flags that make a write conditional.
type conditionFlags struct {
	absent, exists bool
	value, tag     string
	revision       string
	given          []client.Option // the conditions; set by parse
}

func (c *conditionFlags) addTo(command *cobra.Command) {
	command.Flags().BoolVar(&c.absent, "if-absent", false, "write only if KEY does not exist")
	command.Flags().BoolVar(&c.exists, "if-exists", false, "write only if KEY exists")
	command.Flags().StringVar(&c.value, "if-value", "", "write only if KEY has this `VALUE`, given as for kvnode put")
	command.Flags().StringVar(&c.tag, "if-match", "", "write only if the value of KEY has this `TAG`, from kvnode get --tags")
	command.Flags().StringVar(&c.revision, "if-revision", "", "write only if KEY has this `REVISION`, from --print-revision")
	command.Long += conditionHelp
}

// parse sets c.given. asString is as for readValue.
func (c *conditionFlags) parse(cmd *cobra.Command, asString bool) error {
	if c.absent {
		c.given = append(c.given, client.IfAbsent())
	}
	if c.exists {
		c.given = append(c.given, client.IfExists())
	}
	if cmd.Flags().Changed("if-value") {
		value, err := readValue(strings.NewReader(c.value), asString)
		if err != nil {
			return fmt.Errorf("--if-value: %w", err)
		}
		c.given = append(c.given, client.IfValue(value))
	}
	if cmd.Flags().Changed("if-match") {
		tag := strings.Trim(c.tag, `"`)
		if tag == "" {
			return usagef("--if-match must not be empty")
		}
		c.given = append(c.given, client.IfMatch(`"`+tag+`"`))
	}
	if len(c.given) > 1 {
		return usagef("a write takes at most one of --if-absent, --if-exists, --if-value and --if-match; got %d", len(c.given))
	}
	if cmd.Flags().Changed("if-revision") {
		if c.absent {
			return usagef("--if-revision requires that the key exists, so it cannot be combined with --if-absent")
		}
		if n, err := strconv.ParseUint(c.revision, 10, 64); err != nil || n == 0 {
			return usagef("--if-revision must be a positive decimal number, got %.100q", c.revision)
		}
		c.given = append(c.given, client.IfRevision(client.Revision(c.revision)))
	}
	return nil
}

// checkTTL rejects a flag --ttl that is not positive, and warns of one that is probably a Unix time.
func checkTTL(cmd *cobra.Command, ttl time.Duration) error {
	if ttl <= 0 && cmd.Flags().Changed("ttl") {
		return usagef("--ttl must be positive, got %v", ttl)
	}
	if at, probable := unixTimeIn(ttl); probable {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: --ttl %s; if it is a time, pass the duration until then\n", describeUnixTime(at))
	}
	return nil
}

// optionIf returns option if on is true, and otherwise an option without effect.
func optionIf(on bool, option client.Option) client.Option {
	if on {
		return option
	}
	return client.Option{}
}

func newPutCommand(env environment) *cobra.Command {
	k := &keyClient{env: env}
	var condition conditionFlags
	var result writeResult
	var asString, keepTTL bool
	var ttl time.Duration
	var path, contentType string
	var value json.RawMessage
	command := k.newKeyCommand(&cobra.Command{
		Use:   "put KEY [VALUE]",
		Short: "Set the value of a key",
		Long: `put sets KEY to VALUE, or to the contents of standard input. Valid JSON, such as 7 or {"a":1}, is stored as that
JSON value, and other text as a string. Put -- before a key or value that begins with a dash.

With --file, it stores bytes with a content type, which kvnode get --output returns unchanged.`,
		Args: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) < 1 || len(args) > 2 {
				return usagef("put requires a key and at most one value; got %s", words.Counted(len(args), "argument"))
			}
			return cmp.Or(checkTTL(cmd, ttl), checkKeyArgument(cmd, args[:1], false), condition.parse(cmd, asString))
		},
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			switch fromFile := cmd.Flags().Changed("file"); {
			case fromFile && len(args) == 2:
				return usagef("put takes either a value or --file")
			case fromFile:
				value, err = readFileValue(path, contentType)
				return err
			case cmd.Flags().Changed("content-type"):
				return usagef("--content-type requires --file")
			case len(args) == 2:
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
		options := append(result.options(condition.given), optionIf(ttl > 0, client.TTL(ttl)), optionIf(keepTTL, client.KeepTTL()))
		if err := k.store.Put(ctx, args[0], value, options...); err != nil {
			return err
		}
		k.printResult(keyMember(args[0]), "OK", &result)
		return nil
	})
	command.Flags().BoolVar(&asString, "string", false, "treat VALUE and --if-value as strings, even if they look like JSON")
	command.Flags().DurationVar(&ttl, "ttl", 0, "delete the key after this time, such as 90s")
	command.Flags().BoolVar(&keepTTL, "keep-ttl", false, "keep the key's expiry time; --ttl then applies only if it has none")
	command.Flags().StringVar(&path, "file", "", "store the bytes of `FILE`, or with - those of standard input")
	command.Flags().StringVar(&contentType, "content-type", "", "the `TYPE` of --file (default: by its extension)")
	result.addPreviousFlag(command)
	result.addRevisionFlag(command)
	condition.addTo(command)
	return command
}

// readValueInput reads the input for one value.
func readValueInput(from io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(from, maxValueInput+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read the value: %w", err)
	case len(data) > maxValueInput:
		return nil, usagef("the value is larger than %d MiB", maxValueInput>>20)
	}
	return data, nil
}

// readValue returns the JSON value for kvnode put.
func readValue(from io.Reader, asString bool) (json.RawMessage, error) {
	text, err := readValueInput(from)
	trimmed := bytes.TrimSpace(bytes.TrimPrefix(text, []byte("\ufeff")))
	switch {
	case err != nil:
		return nil, err
	case !utf8.Valid(text):
		return nil, usagef("the value must be UTF-8 text; use put --file for binary data")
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
	k := &keyClient{env: env}
	var condition conditionFlags
	var result writeResult
	var prefix, asString bool
	command := k.newKeyCommand(&cobra.Command{
		Use:     "delete KEY",
		Aliases: []string{"del"},
		Short:   "Delete a key, and print the number of deleted keys",
		Long: `delete deletes KEY, and prints the number of deleted keys. With --prefix, it lists the keys and deletes them in
batches, so a key that is written in the meantime may remain.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if prefix && (result.wantPrevious || result.wantRevision) {
				return usagef("--prefix cannot be used with --previous or --print-revision")
			}
			err := cmp.Or(checkKeyArgument(cmd, args, false), condition.parse(cmd, asString))
			if err == nil && prefix && len(condition.given) > 0 {
				return usagef("--prefix cannot be used with a condition")
			}
			return err
		},
	}, func(ctx context.Context, args []string) (err error) {
		deleted := 0
		if prefix {
			deleted, err = k.store.DeletePrefix(ctx, args[0])
		} else {
			var existed bool
			existed, err = k.store.Delete(ctx, args[0], result.options(condition.given)...)
			if existed {
				deleted = 1
			}
		}
		switch {
		case err != nil && deleted > 0:
			return fmt.Errorf("%w (after deleting %s)", err, words.Counted(deleted, "key"))
		case err != nil:
			return err
		}
		result.noEffect = deleted == 0
		k.printResult(fmt.Appendf(nil, `"deleted":%d`, deleted), strconv.Itoa(deleted), &result)
		return nil
	})
	command.Flags().BoolVar(&prefix, "prefix", false, "delete all keys that begin with KEY")
	command.Flags().BoolVar(&asString, "string", false, "treat --if-value as a string, even if it looks like JSON")
	result.addPreviousFlag(command)
	result.addRevisionFlag(command)
	condition.addTo(command)
	return command
}

func newAddCommand(env environment) *cobra.Command {
	k := &keyClient{env: env}
	amount := int64(1)
	var condition conditionFlags
	var result writeResult
	var least, most int64
	var ttl time.Duration
	var refresh, hasMin, hasMax bool
	command := k.newKeyCommand(&cobra.Command{
		Use:   "add KEY [AMOUNT]",
		Short: "Add to a counter, and print its new value",
		Long: `add adds AMOUNT, or 1, to the integer at KEY, and prints the sum. A missing key counts as 0. Put -- before a negative
amount. If the sum would be outside --min and --max, nothing is written, and the exit code is 4.`,
		Example: `  kvnode add stock --min 0 -- -2
  kvnode add rate/ada --max 100 --ttl 1m   # succeeds 100 times in each minute`,
		Args: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) == 2 {
				amount, err = strconv.ParseInt(args[1], 10, 64)
			}
			hasMin = cmd.Flags().Changed("min")
			hasMax = cmd.Flags().Changed("max")
			switch {
			case len(args) < 1 || len(args) > 2:
				return usagef("add requires a key and at most one amount; got %s", words.Counted(len(args), "argument"))
			case err != nil:
				return usagef("the amount must be an integer, got %.100q", args[1])
			case hasMin && hasMax && least > most:
				return usagef("--min (%d) must not exceed --max (%d)", least, most)
			case refresh && ttl == 0:
				return usagef("--refresh requires --ttl")
			}
			return cmp.Or(checkTTL(cmd, ttl), checkKeyArgument(cmd, args[:1], false), condition.parse(cmd, false))
		},
	}, func(ctx context.Context, args []string) error {
		sum, err := k.store.Add(ctx, args[0], amount, append(result.options(condition.given),
			optionIf(hasMin, client.AtLeast(least)), optionIf(hasMax, client.AtMost(most)),
			optionIf(ttl > 0, client.TTL(ttl)), optionIf(refresh, client.SlidingTTL(ttl)))...)
		if err != nil {
			return err
		}
		text := strconv.FormatInt(sum, 10)
		k.printResult(entryMembers(client.Entry{Key: args[0], Value: json.RawMessage(text)}), text, &result)
		return nil
	})
	command.Flags().Int64Var(&least, "min", 0, "fail if the sum would be less than `N`")
	command.Flags().Int64Var(&most, "max", 0, "fail if the sum would be greater than `N`")
	command.Flags().DurationVar(&ttl, "ttl", 0, "delete the counter after this time, unless it already has an expiry time")
	command.Flags().BoolVar(&refresh, "refresh", false, "restart --ttl, even if the counter has an expiry time")
	result.addRevisionFlag(command)
	condition.addTo(command)
	return command
}

func newTouchCommand(env environment) *cobra.Command {
	k := &keyClient{env: env}
	var condition conditionFlags
	var result writeResult
	var ttl time.Duration
	command := k.newKeyCommand(&cobra.Command{
		Use:   "touch KEY --ttl DURATION",
		Short: "Set the time to live of a key, and keep its value",
		Long:  `touch makes KEY expire after --ttl. It needs a quorum, and exits with 1 if KEY does not exist.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("ttl") {
				return usagef("touch requires --ttl, such as --ttl 90s")
			}
			return cmp.Or(checkTTL(cmd, ttl), checkKeyArgument(cmd, args, false), condition.parse(cmd, false))
		},
	}, func(ctx context.Context, args []string) error {
		exists, err := k.store.Touch(ctx, args[0], ttl, result.options(condition.given)...)
		if err != nil {
			return err
		}
		if !exists {
			return missingKeyError(args[0])
		}
		k.printResult(keyMember(args[0]), "OK", &result)
		return nil
	})
	command.Flags().DurationVar(&ttl, "ttl", 0, "delete the key after this time, such as 90s")
	result.addRevisionFlag(command)
	condition.addTo(command)
	return command
}
