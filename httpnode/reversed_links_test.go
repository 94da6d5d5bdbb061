package httpnode

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// TestReversedLinks blocks all connections from a node, or all those to it. Writes must still reach every replica, and
// the links must be reported until they are repaired.
func TestReversedLinks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		deaf   bool
		secret string
	}{"mute": {}, "deaf": {deaf: true}, "mute with a secret": {secret: auth.NewSecret()}} {
		t.Run(name, func(t *testing.T) {
			nodes, _ := faultyCluster(t, func(config *Config) { config.Doors.Secret = c.secret })
			var links [][2]*faultyNode
			for _, other := range nodes[1:] {
				link := [2]*faultyNode{nodes[0], other}
				if c.deaf {
					slices.Reverse(link[:])
				}
				waitFor(t, "a message on the link", func() bool { return link[1].memberSoftwareVersion(link[0].Address()) != "" })
				link[0].cut.Store(link[1].Address(), true)
				links = append(links, link)
			}
			for _, n := range nodes { // the write is acknowledged before any node has noticed the fault
				if w := do(n.Handler(), "PUT", keyPathPrefix+n.Address(), `{"value":1}`); w.Code != http.StatusCreated {
					t.Fatalf("a plain write: %d %s", w.Code, w.Body)
				}
			}
			for _, n := range nodes {
				for _, writer := range nodes {
					waitFor(t, "the write of "+writer.Address()+" at "+n.Address(), func() bool {
						return do(n.Handler(), "GET", keyPathPrefix+writer.Address(), "").Code == http.StatusOK
					})
				}
				waitFor(t, "a command at "+n.Address(), n.command)
			}
			if testing.Short() {
				return // the dead connections take seconds to time out
			}
			waitFor(t, "the report of a reversed link", func() bool {
				return slices.ContainsFunc(links, func(link [2]*faultyNode) bool {
					return slices.ContainsFunc(link[0].Status().Problems, func(p ProblemStatus) bool {
						return p.Kind == core.ProblemOneWayLink && strings.HasSuffix(p.Text, link[1].Address()+" has opened")
					})
				})
			})
			for _, n := range nodes {
				n.cut.Clear()
			}
			for _, n := range nodes {
				waitFor(t, "the recovery of "+n.Address(), func() bool { return len(n.Status().Problems) == 0 })
				waitFor(t, "a command at "+n.Address(), n.command)
			}
		})
	}
}
