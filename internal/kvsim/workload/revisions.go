package workload

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/bytesvalue"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// With Shape.Revisions, requests have conditions on revisions, ask for previous values and list directories, and one
// key holds bytes. A plan spells such a value NAME:SIZE, with the size of its JSON text.

const (
	bytesKey = "s1"
	// RepeatedValue is the only value that several writes may have. Only its revisions tell them apart.
	RepeatedValue = "same:64"

	minBytesSize = 64
	maxBytesSize = 2 * oracle.MaxPrevious
)

// Delimiters returns delimiters that turn the counters into one child, the sets into one, or single keys into children.
func Delimiters() []string { return []string{"n", "s", "0"} }

// bytesOf returns the JSON text for the planned value NAME:SIZE, or "" for any other value.
func bytesOf(planned string) string {
	name, digits, _ := strings.Cut(planned, ":")
	size, err := strconv.Atoi(digits)
	if err != nil || size < minBytesSize || size > maxBytesSize {
		return ""
	}
	empty, err := bytesvalue.Encode(nil, "test/"+name)
	room := size - len(empty)
	if err != nil || room < 0 {
		return ""
	}
	data := make([]byte, room/4*3)
	for i := range data {
		data[i] = byte(255 - i)
	}
	text, _ := bytesvalue.Encode(data, "test"+strings.Repeat("s", room%4)+"/"+name) // nil after an error
	return string(text)
}

// UsesRevisions reports whether the request is one of those that Shape.Revisions adds.
func (r *Request) UsesRevisions() bool { return r.Delimiter != "" || oracle.UsesRevisions(r.Changes) }

// addRevisionOptions varies a change of the operation with the given name.
func (g *generator) addRevisionOptions(c *oracle.Change, name string) {
	if c.Key == bytesKey && (c.Value != "" || c.Action == oracle.Remove) {
		c.Action = oracle.Put
		c.Refresh = false
		c.Value = fmt.Sprintf("%s:%d", name, minBytesSize)
		if g.Chance(g.largeValues) {
			c.Value = fmt.Sprintf("%s:%d", name, pick(g, oracle.MaxPrevious, oracle.MaxPrevious+1))
		}
	}
	if c.If != oracle.Always && c.If != oracle.IfAbsent && g.Below(2) == 0 && (c.Action != oracle.Put || c.Value != "") {
		c.If = oracle.IfRevision
	}
	c.Previous = (c.Action == oracle.Put || c.Action == oracle.Delete) && g.Chance(g.conditions) && g.Below(4) > 0
}

// addRecreationRound adds a round in which one client keeps writing the same value, with deletions or an expiry in
// between. The others read the key, and then take it or write it with the revision that they have read.
func (g *generator) addRecreationRound(start netsim.Time) {
	owner := int(g.Below(Clients))
	for client := range Clients {
		o := lab.Operation{Client: client, At: start, Node: g.anyNode(), Timeout: LongTimeout}
		write := func(c oracle.Change) {
			c.Key = bytesKey
			g.add(o, Request{Kind: Write, Changes: []oracle.Change{c}, ID: g.nextName(client)})
		}
		if client == owner {
			for range 3 {
				write(oracle.Change{Action: oracle.Delete, Previous: g.Below(2) == 0})
				write(oracle.Change{Action: oracle.Put, Value: RepeatedValue, TTL: pick(g, 0, 0, netsim.Second).Duration()})
				o.At += g.Round / 4
			}
			continue
		}
		o.At += g.Between(0, g.Round/2)
		g.add(o, Request{Kind: Read, Keys: []string{bytesKey}})
		o.At += g.Between(0, g.Round/3)
		write(pick(g,
			oracle.Change{Action: oracle.Delete, If: oracle.IfRevision},
			oracle.Change{Action: oracle.Put, Value: RepeatedValue, If: oracle.IfRevision},
			oracle.Change{Action: oracle.Verify, If: oracle.IfRevision},
			oracle.Change{Action: oracle.Delete, Previous: true}))
	}
}

// drawDirectory returns a directory listing.
func (g *generator) drawDirectory() Request {
	for {
		r := Request{Kind: List, Delimiter: pick(g, Delimiters()...)}
		if r.Delimiter == "0" {
			r.Prefix = pick(g, "", "n", "s")
		}
		if g.Below(2) == 0 {
			g.drawRange(&r)
		}
		if len(r.ListedKeys()) > 0 {
			return r
		}
	}
}
