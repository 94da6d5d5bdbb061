// Package workload generates and sends requests that mix every kind of write and every option on the same few keys.
// Its clients retry as the real ones do, and record a history for package oracle.
//
// # Reading order
//
//	request.go      requests, and their syntax in capsules
//	generate.go     generating the requests for a seed
//	rounds.go       bursts of requests that aim at one kind of anomaly
//	probes.go       the requests that must succeed while a minority is broken
//	consistency.go  the options of clients with a consistency setting
//	client.go       sending them, with timeouts and retries
//	last_seen.go    completing changes from the values that a client has seen
//	stream.go       generated idempotency keys that release their predecessors
//	deadlines.go    streams with an end, their release, and late copies
//	listing.go      the ranges of listings
//	revisions.go    conditions on revisions, previous values, bytes and directories
//	strings.go      strings in place of counters and sets
//	encode.go       converting requests for the store, and responses for the oracle
//	describe.go     describing calls in failure traces
package workload

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// LeaseKey is the key of the only lease.
const LeaseKey = "l0"

// Keys returns all keys, sorted. The first letter says whether a key holds a lease, a number or a set.
func Keys() []string { return []string{LeaseKey, "n0", "n1", "n2", "s0", "s1"} }

// Kind is the kind of a request, as written in a capsule.
type Kind string

// The kinds of requests.
const (
	Read     Kind = "read"     // reads Keys: one with GET, several as a page
	List     Kind = "list"     // reads a range of keys, by default all
	Watch    Kind = "watch"    // reads all keys by updating the session's copy with the events since its last watch
	Snapshot Kind = "snapshot" // reads all keys as a backup of the cluster does, without a token
	Write    Kind = "write"    // applies Changes atomically
	Resend   Kind = "resend"   // repeats the client's write with the idempotency key ID
	Wait     Kind = "wait"     // waits for its turn to acquire the lease
	Reshard  Kind = "reshard"  // changes the number of shards
)

// AutoID stands for a random idempotency key that the client adds to a command.
const AutoID = "auto"

// Request is a planned operation. It implements lab.Request.
//
// The client completes a change from the value that it last saw of the key. That value is the expected one of
// oracle.IfValue and oracle.IfLease, a Put without a value renews that lease, and a Remove takes its last element.
type Request struct {
	Kind       Kind
	Keys       []string
	Changes    []oracle.Change
	ID         string // the idempotency key: "", AutoID, or one that the application chose
	Concern    string // the write concern: "", "1", "local", "majority" or "all"
	Quorum     bool   // a write requires a quorum even if its changes need none; a read or listing is strong
	Plain      bool   // quorum=false: with a Concern, a counter, set or transaction is plain, as it is with "1"
	Stream     bool   // AutoID: take the key from a stream; Resend: repeat an older call of the stream
	Shared     bool   // Stream: use the stream that all clients share, as copies of one process do
	Reversed   bool   // Resend: list the changes in reverse order; List: descending order
	After, End string // List: the exclusive bounds, or ""
	Limit      int    // List: the most keys on the page, or zero
	Prefix     string // List: the directory; it shares no character with Delimiter
	Delimiter  string // List: makes it a directory listing
	Shards     int
	ticket     uint64 // Wait: from the last response
	leaves     bool   // Wait: give up the ticket
	Fresh      bool   // start a new session first
	Aside      bool   // use a new session for this operation only
	Once       bool   // do not retry
	Garbled    bool   // also send a text that is not a token
}

var (
	actionWords = []string{
		oracle.Verify: "check", oracle.Put: "put", oracle.Delete: "delete", oracle.Add: "add",
		oracle.Insert: "insert", oracle.Remove: "remove", oracle.Acquire: "acquire", oracle.Touch: "touch",
	}
	conditionWords = []string{
		oracle.IfAbsent: "if-absent", oracle.IfPresent: "if-present", oracle.IfValue: "if-seen", oracle.IfLease: "if-lease",
		oracle.IfRevision: "if-revision",
	}
)

// Text implements lab.Request.
func (r Request) Text() (request, flags string) {
	words := append([]string{string(r.Kind)}, r.Keys...)
	if r.Kind == Write {
		words = append(words, FormatChanges(r.Changes))
	}
	if r.Kind == Reshard {
		words = append(words, strconv.Itoa(r.Shards))
	}
	var options []string
	options = appendIf(options, r.ID != "", "id="+r.ID)
	options = appendIf(options, r.Concern != "", "w="+r.Concern)
	options = appendIf(options, r.Quorum, "quorum")
	options = appendIf(options, r.Plain, "plain")
	options = appendIf(options, r.Stream, "stream")
	options = appendIf(options, r.Shared, "shared")
	options = appendIf(options, r.After != "", "after="+r.After)
	options = appendIf(options, r.End != "", "end="+r.End)
	options = appendIf(options, r.Limit != 0, fmt.Sprint("limit=", r.Limit))
	options = appendIf(options, r.Prefix != "", "prefix="+r.Prefix)
	options = appendIf(options, r.Delimiter != "", "delimiter="+r.Delimiter)
	options = appendIf(options, r.Reversed, "reversed")
	options = appendIf(options, r.Fresh, "fresh")
	options = appendIf(options, r.Aside, "aside")
	options = appendIf(options, r.Once, "once")
	options = appendIf(options, r.Garbled, "garbled")
	return strings.Join(words, " "), strings.Join(options, " ")
}

// FormatChanges formats changes in the syntax that Parse reads.
func FormatChanges(changes []oracle.Change) string {
	var words []string
	for i, c := range changes {
		words = append(appendIf(words, i > 0, "and"), c.Key, actionWords[c.Action])
		words = appendIf(words, c.Value != "", abbreviate(c.Value))
		words = appendIf(words, c.TTL != 0, fmt.Sprintf("ttl=%d", c.TTL/time.Second))
		words = appendIf(words, c.Refresh, "refresh")
		words = appendIf(words, c.KeepTTL, "keep-ttl")
		words = appendIf(words, c.Max != 0, fmt.Sprintf("max=%d", c.Max))
		words = appendIf(words, c.If != oracle.Always, conditionWords[c.If])
		words = appendIf(words, c.Expected != "", abbreviate(c.Expected))
		words = appendIf(words, c.Revision != 0, fmt.Sprint(c.Revision))
		words = appendIf(words, c.Previous, "previous")
	}
	return strings.Join(words, " ")
}

// abbreviate spells bytes as a plan does, and leaves other values unchanged.
func abbreviate(value string) string {
	if strings.HasPrefix(value, "{") {
		return oracle.FormatValue(value)
	}
	return value
}

func appendIf(words []string, condition bool, word string) []string {
	if condition {
		return append(words, word)
	}
	return words
}

// Simpler implements lab.Simplifier.
func (r Request) Simpler() []lab.Request {
	simpler := make([]lab.Request, 8)
	try := func(i int, applies bool, change func(r *Request)) {
		if less := r; applies {
			change(&less)
			if less.validate() == nil {
				simpler[i] = less
			}
		}
	}
	try(0, r.Fresh, func(r *Request) { r.Fresh = false })
	try(1, r.Concern != "", func(r *Request) { r.Concern = "" })
	try(2, r.ID != "", func(r *Request) { r.ID = "" })
	try(3, len(r.Changes) > 1, func(r *Request) { r.Changes = r.Changes[1:] })
	try(4, len(r.Changes) > 1, func(r *Request) { r.Changes = r.Changes[:len(r.Changes)-1] })
	try(5, r.Quorum, func(r *Request) { r.Quorum = false })
	try(6, r.Plain, func(r *Request) { r.Plain = false })
	try(7, r.Stream, func(r *Request) { r.Stream, r.Shared = false, false })
	return simpler
}

// Parse parses the output of Request.Text, split into words.
func Parse(words, flags []string) (r Request, err error) {
	if len(words) == 0 {
		return r, errors.New("the request is missing; for example: read n0")
	}
	r.Kind = Kind(words[0])
	words = words[1:]
	switch r.Kind {
	case Read:
		r.Keys = slices.Compact(slices.Sorted(slices.Values(words)))
	case Write:
		r.Changes, err = parseChanges(words)
	case Reshard:
		if r.Shards, err = strconv.Atoi(strings.Join(words, " ")); err != nil || r.Shards < 1 {
			err = fmt.Errorf("reshard needs a positive number of shards, got %q", strings.Join(words, " "))
		}
	case List, Watch, Snapshot, Resend, Wait:
		flags = slices.Concat(words, flags)
	default:
		err = fmt.Errorf("unknown request %q (known: read, list, watch, snapshot, write, resend, wait, reshard)", r.Kind)
	}
	if err != nil {
		return r, err
	}
	for _, flag := range flags {
		switch name, value, _ := strings.Cut(flag, "="); {
		case name == "id" && value != "":
			r.ID = value
		case name == "w" && slices.Contains([]string{"1", "local", "majority", "all"}, value):
			r.Concern = value
		case name == "after" && value != "":
			r.After = value
		case name == "end" && value != "":
			r.End = value
		case name == "prefix" && value != "":
			r.Prefix = value
		case name == "delimiter" && value != "":
			r.Delimiter = value
		case name == "limit":
			if r.Limit, err = strconv.Atoi(value); err != nil || r.Limit < 1 {
				return r, fmt.Errorf("limit must be a positive whole number, got %q", value)
			}
		case flag == "quorum", flag == "default":
			r.Quorum = true
		case flag == "plain":
			r.Plain = true
		case flag == "stream":
			r.Stream = true
		case flag == "shared":
			r.Shared = true
		case flag == "reversed":
			r.Reversed = true
		case flag == "fresh":
			r.Fresh = true
		case flag == "aside":
			r.Aside = true
		case flag == "once":
			r.Once = true
		case flag == "garbled":
			r.Garbled = true
		default:
			return r, fmt.Errorf("unknown option %q (known: id=NAME, id=auto, w=1, w=local, w=majority, w=all, quorum, plain, stream, "+
				"shared, after=KEY, end=KEY, limit=N, prefix=TEXT, delimiter=TEXT, reversed, fresh, aside, once, garbled)", flag)
		}
	}
	return r, r.validate()
}

func parseChanges(words []string) (changes []oracle.Change, err error) {
	for text := range strings.SplitSeq(strings.Join(words, " "), " and ") {
		words := strings.Fields(text)
		if len(words) < 2 || !slices.Contains(actionWords, words[1]) {
			return nil, fmt.Errorf("change %q needs a key and one of the actions %s", text, strings.Join(actionWords, ", "))
		}
		c := oracle.Change{Key: words[0], Action: oracle.Action(slices.Index(actionWords, words[1]))}
		for _, word := range words[2:] {
			name, value, _ := strings.Cut(word, "=")
			n, err := strconv.ParseInt(value, 10, 64)
			switch {
			case slices.Contains(conditionWords, word):
				c.If = oracle.Condition(slices.Index(conditionWords, word))
			case name == "ttl" && err == nil && n > 0 && n <= maxTTL:
				c.TTL = time.Duration(n) * time.Second
			case word == "previous":
				c.Previous = true
			case word == "refresh":
				c.Refresh = true
			case word == "keep-ttl":
				c.KeepTTL = true
			case name == "max" && err == nil && n > 0:
				c.Max = n
			case c.Value == "" && name != "ttl" && name != "max":
				c.Value = word
			default:
				return nil, fmt.Errorf("unexpected %q in change %q (known: ttl=1 to ttl=%d, refresh, keep-ttl, previous, max=N, %s)",
					word, text, maxTTL, strings.Join(conditionWords[1:], ", "))
			}
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// validate rejects requests that the HTTP API would reject, or whose effect the oracle could not identify.
func (r *Request) validate() error {
	keys := slices.Clone(r.Keys)
	for i := range r.Changes {
		c := &r.Changes[i]
		if slices.Contains(keys, c.Key) {
			return fmt.Errorf("key %s is changed twice", c.Key)
		}
		keys = append(keys, c.Key)
		if !isValid(c) {
			return fmt.Errorf("invalid change %q; docs/internals/oracle.md lists the changes for each kind of key", FormatChanges([]oracle.Change{*c}))
		}
	}
	unknown := slices.IndexFunc(keys, func(key string) bool { return !slices.Contains(Keys(), key) })
	switch {
	case unknown >= 0:
		return fmt.Errorf("unknown key %q (known: %s)", keys[unknown], strings.Join(Keys(), ", "))
	case r.Kind == Read && len(keys) == 0:
		return errors.New("read needs at least one key")
	case r.Kind != Write && (r.Concern != "" || r.Quorum && r.Kind != Read && r.Kind != List || r.ID != "" && r.Kind != Resend),
		r.Reversed && r.Kind != Resend && r.Kind != List:
		return fmt.Errorf("the option id, w, quorum or reversed does not apply to %s", r.Kind)
	case r.Kind == Resend && (r.ID == AutoID || (r.ID != "") == r.Stream):
		return errors.New("resend needs either the option id=NAME of an earlier write or the option stream")
	case r.Kind != List && (r.After != "" || r.End != "" || r.Limit != 0):
		return fmt.Errorf("the option after, end or limit does not apply to %s", r.Kind)
	case r.Kind != List && r.Delimiter != "":
		return fmt.Errorf("the option delimiter does not apply to %s", r.Kind)
	case r.Prefix != "" && (r.Delimiter == "" || strings.ContainsAny(r.Prefix, r.Delimiter)):
		return fmt.Errorf("the prefix %q needs a delimiter with other characters, got %q", r.Prefix, r.Delimiter)
	case len(r.ListedKeys()) == 0:
		return fmt.Errorf("no key is between %q and %q", r.After, r.End)
	case r.Stream && r.Kind != Resend && r.ID != AutoID:
		return errors.New("the option stream needs id=auto")
	case r.Shared && (!r.Stream || r.Kind != Write):
		return errors.New("the option shared needs a write with the option stream")
	case r.Plain && r.Concern == "":
		return errors.New("the option plain needs the option w")
	case (r.Concern == "1" || r.Plain) && !r.mayBePlain():
		return errors.New("w=1 and plain cannot be combined with an idempotency key, the option quorum or changes that need a quorum")
	}
	return nil
}

// mayBePlain reports whether a write has nothing that makes it a command, whatever its client requests.
func (r *Request) mayBePlain() bool {
	return r.Kind == Write && r.ID == "" && !r.Quorum && !oracle.NeedsQuorum(r.Changes)
}

// isPlain reports whether a write runs without a quorum, unless one of its keys is guarded.
func (r *Request) isPlain() bool {
	return r.mayBePlain() && (r.Concern == "1" || r.Plain || isPlainReset(r.Changes))
}

// allKeys returns the keys that the request names.
func (r *Request) allKeys() []string {
	return (&oracle.Call{Keys: r.Keys, Changes: r.Changes}).AllKeys()
}

// isValid reports whether a change fits its kind of key.
func isValid(c *oracle.Change) bool {
	n, _ := strconv.ParseInt(c.Value, 10, 64)
	name := strings.Trim(c.Value, `[]"=`)
	quoted := name != "" && c.Value == strconv.Quote(name) && !strings.Contains(name, ",")
	resets := c.Action == oracle.Put || c.Action == oracle.Acquire
	writes := c.Action != oracle.Delete && c.Action != oracle.Verify
	hasInvalidExpiry := c.TTL != 0 && !writes || c.Refresh && (c.TTL == 0 || resets)
	if hasInvalidExpiry || c.Max != 0 && c.Action != oracle.Add || c.If == oracle.IfLease && c.Key[0] != 'l' {
		return false
	}
	if c.KeepTTL && (c.Action != oracle.Put || c.Key[0] == 'l') {
		return false
	}
	if c.Previous && c.Action != oracle.Put && c.Action != oracle.Delete {
		return false
	}
	if c.Action == oracle.Put && quoted {
		return c.Key[0] != 'l'
	}
	switch string(c.Key[0]) + " " + actionWords[c.Action] {
	case "n put":
		return n > 0 && n <= oracle.NthCounterPutValue(oracle.MaxResets) && n%oracle.NthCounterPutValue(1) == 0
	case "n add":
		return n > 0 && oracle.NthAdditionAmount(oracle.MaxAdditions-1)%n == 0
	case "s put":
		return c.Value == oracle.InitialSetValue(name) && !strings.ContainsAny(name, `",\`) || c.Key == bytesKey && bytesOf(c.Value) != ""
	case "s insert":
		return quoted
	case "l acquire":
		return quoted && c.TTL != 0 && c.If == oracle.Always
	case "l put":
		return c.Value == "" && c.TTL != 0 && c.If == oracle.IfValue
	case "n touch", "s touch", "l touch":
		return c.Value == "" && c.TTL != 0 && !c.Refresh
	case "n delete", "s delete", "l delete", "s remove":
		return c.Value == ""
	default:
		return c.Action == oracle.Verify && c.Value == "" && c.If != oracle.Always
	}
}
