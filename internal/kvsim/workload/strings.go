package workload

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
)

// Nodes never eject counters or sets. With Shape.Strings, some of their keys hold strings instead, so that commands and
// transactions have to load values.

// drawStringKeys returns the keys that hold strings. n2 always remains a counter, and s0 a set.
func (g *generator) drawStringKeys() []string {
	most := []string{"n0", "n1", "s1"}
	return pick(g, most, most, []string{"n0", "n1"}, nil)
}

// useString makes a change of the operation with the given name write a string, if it writes any value. Most updates
// become a compare-and-swap, which also reads the value.
func (g *generator) useString(c *oracle.Change, name string) {
	if c.Action != oracle.Put && !isUpdate(c) {
		return
	}
	if isUpdate(c) && c.If == oracle.Always {
		c.If = pick(g, oracle.IfValue, oracle.IfValue, oracle.Always)
	}
	c.Action = oracle.Put
	c.Value = strconv.Quote(name)
	c.Max = 0
	c.Refresh = false
}

func isUpdate(c *oracle.Change) bool {
	return c.Action == oracle.Add || c.Action == oracle.Insert || c.Action == oracle.Remove
}

// CheckValueTypes returns an error if changes use a key both for bytes or strings and as a counter or set, which the
// oracle cannot check.
func CheckValueTypes(changes []oracle.Change) error {
	types := make(map[string]string)
	for _, c := range changes {
		switch {
		case bytesOf(c.Value) != "":
			types[c.Key] = "bytes"
		case c.Action == oracle.Put && strings.HasPrefix(c.Value, `"`):
			types[c.Key] = "strings"
		}
	}
	for _, c := range changes {
		if isUpdate(&c) && types[c.Key] != "" {
			return fmt.Errorf("%s holds %s, so no write may add to it, insert into it or remove from it", c.Key, types[c.Key])
		}
	}
	return nil
}
