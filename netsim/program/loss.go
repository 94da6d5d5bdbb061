//go:build !js && !wasip1

package program

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// pendingRecord is one in the log whose sync is not over.
type pendingRecord struct {
	at      netsim.Position
	record  []byte
	onMedia bool // it was found on the disk at the start
}

// survivingRecords returns what is on the disk of a node that is over, beyond its log, and says what is not. The node is
// of no use after that.
func (n *Node) survivingRecords(boot *netsim.Boot[Message]) (records [][]byte, lost []string) {
	n.disk.mediaWrite = exactWrite
	broken := boot.Position < n.durable // the disk has lied
	for _, r := range n.syncing {
		switch {
		case r.at <= boot.Position:
		case r.onMedia:
			records = append(records, r.record)
		default:
			broken = true
		}
	}
	switch {
	case boot.Ended:
		return n.disk.flushAll(), nil
	case broken: // what came later would not fit
		_, lost = n.disk.crashRecords(netsim.Seed(0).Stream("nothing"))
		return records, append([]string{"what was being synced"}, lost...)
	}
	left, lost := n.disk.crashRecords(netsim.Seed(boot.Random).Stream("remains"))
	return append(records, left...), lost
}

// traceLoss says what a loss of power has taken, and what is there.
func (n *Node) traceLoss() {
	const most = 6 // a person reads it
	if len(n.lost) == 0 || !n.out.Heard() {
		return
	}
	text := fmt.Sprintf("finds its %s disk. Lost: %s", n.program.Disk, joinLast(n.lost, most))
	var there []string
	for _, number := range slices.Sorted(maps.Keys(n.disk.inodes)) {
		if i := n.disk.inodes[number]; !i.dir() && i.links > 0 && i.source == nil {
			there = append(there, fmt.Sprintf("%s (%s)", i.path(), formatBytes(i.length)))
		}
	}
	if len(there) == 0 {
		there = []string{"nothing"}
	}
	n.out.Tell(text + ". There: " + joinLast(there, most))
	n.lost = nil
}

// joinLast is a list with so many entries at most, the last ones.
func joinLast(list []string, most int) string {
	if left := len(list) - most; left > 0 {
		return strings.Join(list[left:], ", ") + fmt.Sprintf(" and %d more", left)
	}
	return strings.Join(list, ", ")
}

func formatBytes(count int) string {
	if count == 1 {
		return "1 byte"
	}
	return fmt.Sprintf("%d bytes", count)
}

// exactWrite is what a disk makes of a part of a file.
func exactWrite(i *inode, at int, data []byte) (number uint64, to int, written []byte) {
	return i.number, at, data
}

// faultyWrite is what a disk that fails makes of a part of a file.
func (n *Node) faultyWrite(i *inode, at int, data []byte) (number uint64, to int, written []byte) {
	switch {
	case n.out.DiskFails(netsim.LoseWrite):
		return 0, 0, nil
	case n.out.DiskFails(netsim.FlipBit):
		written = slices.Clone(data)
		bit := n.faultRand.Below(uint64(8 * len(data)))
		written[bit/8] ^= 1 << (bit % 8)
		return i.number, at, written
	case n.out.DiskFails(netsim.MisplaceWrite):
		return n.misplacedWrite(i, at, data)
	}
	return i.number, at, data
}

// misplacedWrite is a page that has something, and is not that one.
func (n *Node) misplacedWrite(i *inode, at int, data []byte) (number uint64, to int, written []byte) {
	type page struct {
		file *inode
		at   int
	}
	var pages []page
	for _, number := range slices.Sorted(maps.Keys(n.disk.inodes)) {
		file := n.disk.inodes[number]
		for from := 0; from < file.size; from += pageSize {
			if file != i || from != at {
				pages = append(pages, page{file, from})
			}
		}
	}
	if len(pages) == 0 {
		return 0, 0, nil
	}
	other := pages[n.faultRand.Below(uint64(len(pages)))]
	return other.file.number, other.at, data[:min(len(data), other.file.size-other.at)]
}
