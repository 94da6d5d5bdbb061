//go:build !js && !wasip1

package program

import (
	"fmt"
	"maps"
	"slices"
)

// Inside says for a machine that stands still what is on its disk, what of that a loss of power may take, and what the
// goroutines of its process wait for. It is for a run that is over.
func (n *Node) Inside() (all []string) {
	for _, number := range slices.Sorted(maps.Keys(n.disk.inodes)) {
		if i := n.disk.inodes[number]; !i.dir() && i.links > 0 {
			all = append(all, fmt.Sprintf("file %s, %s", i.path(), formatBytes(i.length)))
		}
	}
	for i := range n.disk.journal {
		c := &n.disk.journal[i]
		all = append(all, fmt.Sprintf("not durable: %s (%s)", c.what, c.missingSync()))
	}
	for _, i := range n.disk.dirtyInodes() {
		all = append(all, fmt.Sprintf("not durable: what was written to %s (never synced)", i.path()))
	}
	for _, r := range n.syncing {
		all = append(all, fmt.Sprintf("not durable yet: record %d, which is being synced", r.at))
	}
	if condition := n.Condition(); condition != "" {
		all = append(all, condition)
	}
	return append(all, n.Goroutines()...)
}
