//go:build !js && !wasip1

package program

import (
	"fmt"
	"maps"
	"slices"
)

// Inside describes the state of the host: the files on its disk, the changes that a power loss could undo, and its
// blocked goroutines. Call it only after the run has ended.
func (n *Node) Inside() (all []string) {
	for _, number := range slices.Sorted(maps.Keys(n.disk.inodes)) {
		if i := n.disk.inodes[number]; !i.isDir() && i.links > 0 {
			all = append(all, fmt.Sprintf("file %s, %s", i.path(), formatBytes(i.length)))
		}
	}
	for i := range n.disk.journal {
		c := &n.disk.journal[i]
		all = append(all, fmt.Sprintf("not durable: %s (%s)", c.description, c.describeMissingSync()))
	}
	for _, i := range n.disk.dirtyInodes() {
		all = append(all, fmt.Sprintf("not durable: data written to %s (never synced)", i.path()))
	}
	for _, r := range n.syncing {
		all = append(all, fmt.Sprintf("not durable yet: record %d, which is being synced", r.at))
	}
	if condition := n.Condition(); condition != "" {
		all = append(all, condition)
	}
	return append(all, n.Goroutines()...)
}
