package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/keylist"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const usageHelp = `usage counts the keys that begin with PREFIX, and the bytes of these keys and of their values as JSON. It groups them up
to the next delimiter, and prints the largest groups and the largest keys. Pass a group as PREFIX to look inside it.

It reads every value from one replica, and writes nothing, so it also works while memory or disks are full. A client that
may read only some prefixes gets the keys of those. Tombstones, idempotency records and the overhead of each key are not
counted.`

const maxUsageRows = 10_000

// usageReport is the result of kvnode usage.
type usageReport struct {
	prefixUsage
	Prefixes []prefixUsage `json:"prefixes"`
	Largest  []keyUsage    `json:"largest-keys"`

	LimitedTo []keylist.Key `json:"limited-to,omitempty"` // the readable prefixes, unless the client may read all keys
	Partial   bool          `json:"partial"`              // a page was torn, or its replicas may not have writes
}

type prefixUsage struct {
	Prefix keylist.Key `json:"prefix"`
	Keys   uint64      `json:"keys"`
	Bytes  uint64      `json:"bytes"`
}

type keyUsage struct {
	Key   keylist.Key `json:"key"`
	Bytes uint64      `json:"bytes"`
}

func (u prefixUsage) size() uint64 { return u.Bytes }
func (u keyUsage) size() uint64    { return u.Bytes }

// usageCounter builds a report from keys in byte order. The keys of a group are then consecutive, so it only keeps the
// current group and the largest ones.
type usageCounter struct {
	delimiter string
	top       int

	report usageReport
	group  prefixUsage
}

func newUsageCommand(env environment) *cobra.Command {
	counter := &usageCounter{report: usageReport{Prefixes: []prefixUsage{}, Largest: []keyUsage{}}}
	var asJSON bool
	var timeout time.Duration
	command := &cobra.Command{
		Use:   "usage [PREFIX]",
		Short: "Show which prefixes and keys take the most space",
		Long:  usageHelp,
		Args: func(_ *cobra.Command, args []string) error {
			switch {
			case len(args) > 1:
				return usagef("usage takes at most one prefix, got %d", len(args))
			case counter.delimiter == "":
				return usagef("--delimiter must not be empty")
			case counter.top < 1 || counter.top > maxUsageRows:
				return usagef("--top must be from 1 to %d, got %d", maxUsageRows, counter.top)
			case timeout <= 0:
				return usagef("--timeout must be positive, got %v", timeout)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			prefix := strings.Join(args, "")
			defer counter.warnIfAddress(env.stderr, prefix) // also if the default endpoint is unreachable
			ctx, stop := cancelOnSignal(cmd.Context())
			defer stop()
			listing, err := newUsageListing(ctx, settingSource{cmd, env.getenv}, timeout)
			if err != nil {
				return err
			}
			defer listing.web.CloseIdleConnections()
			if err := counter.count(ctx, env, listing, prefix); err != nil {
				return err
			}
			if asJSON {
				return printJSON(env.stdout, &counter.report)
			}
			return counter.report.print(env.stdout)
		},
	}
	command.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	command.Flags().StringVar(&counter.delimiter, "delimiter", "/", "the `TEXT` that ends a group")
	command.Flags().IntVar(&counter.top, "top", 10, "print the `N` largest groups and keys")
	command.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "time limit of a request, including retries")
	addSettingFlags(command, []setting{endpointsSetting})
	addClientFlags(command)
	return command
}

func (c *usageCounter) count(ctx context.Context, env environment, listing *usageListing, prefix string) error {
	bar := newProgressBar(env, "counting", 0)
	defer bar.finish()
	c.report.Prefix = keylist.Key(prefix)
	limitedTo, err := listing.forEachReadableKey(ctx, prefix, func(key string, valueBytes int) {
		c.add(key, valueBytes)
		bar.increment()
	})
	if ctx.Err() != nil {
		return errInterrupted
	}
	c.endGroup()
	c.report.Partial = listing.partial
	for _, readable := range limitedTo {
		c.report.LimitedTo = append(c.report.LimitedTo, keylist.Key(readable))
	}
	return err
}

// warnIfAddress prints a hint if a prefix without keys looks like the address of a node.
func (c *usageCounter) warnIfAddress(stderr io.Writer, prefix string) {
	if _, err := new(nodeClient).parseAddress(prefix); err == nil && c.report.Keys == 0 {
		fmt.Fprintf(stderr, "warning: %q is taken as a prefix of keys; to name a node, use --endpoints\n", prefix)
	}
}

func (c *usageCounter) add(key string, valueBytes int) {
	r := &c.report
	size := uint64(len(key) + valueBytes)
	r.Keys++
	r.Bytes += size
	r.Largest = keepLargest(r.Largest, keyUsage{keylist.Key(key), size}, c.top)

	_, rest, isInGroup := strings.Cut(strings.TrimPrefix(key, string(r.Prefix)), c.delimiter)
	if !isInGroup {
		return
	}
	name := keylist.Key(strings.TrimSuffix(key, rest))
	if name != c.group.Prefix {
		c.endGroup()
		c.group = prefixUsage{Prefix: name}
	}
	c.group.Keys++
	c.group.Bytes += size
}

func (c *usageCounter) endGroup() {
	if c.group.Keys > 0 {
		c.report.Prefixes = keepLargest(c.report.Prefixes, c.group, c.top)
	}
}

// keepLargest adds item to a list of at most limit items, which is in descending order of size.
func keepLargest[T interface{ size() uint64 }](list []T, item T, limit int) []T {
	at := sort.Search(len(list), func(i int) bool { return list[i].size() < item.size() })
	list = slices.Insert(list, at, item)
	return list[:min(len(list), limit)]
}

func (r *usageReport) print(to io.Writer) error {
	text := new(strings.Builder)
	const row = "%15s %13s  %s\n"
	fmt.Fprintf(text, row, "BYTES", "KEYS", "PREFIX")
	others := r.prefixUsage
	for _, u := range r.Prefixes {
		fmt.Fprintf(text, row, words.Grouped(u.Bytes), words.Grouped(u.Keys), printableText(string(u.Prefix)))
		others.Keys -= u.Keys
		others.Bytes -= u.Bytes
	}
	if others.Keys > 0 {
		fmt.Fprintf(text, row, words.Grouped(others.Bytes), words.Grouped(others.Keys), "(other keys)")
	}
	fmt.Fprintf(text, row, words.Grouped(r.Bytes), words.Grouped(r.Keys), "(total)")
	if len(r.Largest) > 0 {
		fmt.Fprintf(text, "\n%15s  %s\n", "BYTES", "KEY")
	}
	for _, u := range r.Largest {
		fmt.Fprintf(text, "%15s  %s\n", words.Grouped(u.Bytes), printableText(string(u.Key)))
	}
	if len(r.LimitedTo) > 0 {
		fmt.Fprintf(text, "\nonly the prefixes that this client may read are counted: %q\n", r.LimitedTo)
	}
	if r.Partial {
		text.WriteString("\nrecent writes, or those for which a replica had no room, may not be counted\n")
	}
	_, err := io.WriteString(to, text.String())
	return err
}
