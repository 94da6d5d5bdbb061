//go:build !js && !wasip1

package program

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// unsyncedRecord is a log record whose sync has not completed.
type unsyncedRecord struct {
	at      netsim.Position
	record  []byte
	onMedia bool // the record was already on the disk at boot, so it survives any later crash
}

// recordsSurvivingCrash returns the unsynced file system records that happen to survive a crash of the node, and
// descriptions of the changes that are lost. The node must not be used afterwards.
func (n *Node) recordsSurvivingCrash(boot *netsim.Boot[Message]) (records [][]byte, lost []string) {
	n.disk.mediaWrite = writeWithoutDiskFaults
	broken := boot.Position < n.durable // the disk lost records that it had acknowledged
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
	case broken: // later changes would depend on lost records
		_, lost = n.disk.chooseChangesSurvivingCrash(netsim.Seed(0).Stream("nothing"))
		return records, append([]string{"data whose sync was in progress"}, lost...)
	}
	left, lost := n.disk.chooseChangesSurvivingCrash(netsim.Seed(boot.Random).Stream("remains"))
	return append(records, left...), lost
}

// tracePowerLoss adds the changes lost in a power loss, and the remaining files, to the trace.
func (n *Node) tracePowerLoss() {
	const most = 6 // keep the line readable
	if len(n.lost) == 0 || !n.out.TracingEnabled() {
		return
	}
	text := fmt.Sprintf("recovered its %s disk. Lost: %s", n.program.Disk, joinLastElements(n.lost, most))
	var there []string
	for _, number := range slices.Sorted(maps.Keys(n.disk.inodes)) {
		if i := n.disk.inodes[number]; !i.isDir() && i.links > 0 && i.treeFile == nil {
			there = append(there, fmt.Sprintf("%s (%s)", i.path(), formatBytes(i.length)))
		}
	}
	if len(there) == 0 {
		there = []string{"nothing"}
	}
	n.out.ReportActivity(text + ". Remaining: " + joinLastElements(there, most))
	n.lost = nil
}

// joinLastElements joins the last elements of list with commas. It includes up to limit of them, and notes how many it
// omitted.
func joinLastElements(list []string, limit int) string {
	if left := len(list) - limit; left > 0 {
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

// writeWithoutDiskFaults is the mediaWriteFunc of a healthy disk: it stores the data unchanged, at the intended place.
func writeWithoutDiskFaults(i *inode, at int, data []byte) (number uint64, to int, written []byte) {
	return i.number, at, data
}

// writeWithDiskFaults is the mediaWriteFunc that applies disk faults: lost, corrupted and misplaced writes.
func (n *Node) writeWithDiskFaults(i *inode, at int, data []byte) (number uint64, to int, written []byte) {
	switch {
	case n.out.DiskFails(netsim.LoseWrite):
		return 0, 0, nil
	case n.out.DiskFails(netsim.FlipBit):
		written = slices.Clone(data)
		bit := n.faultRand.Below(uint64(8 * len(data)))
		written[bit/8] ^= 1 << (bit % 8)
		return i.number, at, written
	case n.out.DiskFails(netsim.MisplaceWrite):
		return n.misdirectWrite(i, at, data)
	}
	return i.number, at, data
}

// misdirectWrite redirects a write to another existing page, chosen at random.
func (n *Node) misdirectWrite(i *inode, at int, data []byte) (number uint64, to int, written []byte) {
	type page struct {
		file *inode
		at   int
	}
	var pages []page
	for _, number := range slices.Sorted(maps.Keys(n.disk.inodes)) {
		file := n.disk.inodes[number]
		for from := 0; from < file.journaledSize; from += pageSize {
			if file != i || from != at {
				pages = append(pages, page{file, from})
			}
		}
	}
	if len(pages) == 0 {
		return 0, 0, nil
	}
	other := pages[n.faultRand.Below(uint64(len(pages)))]
	return other.file.number, other.at, data[:min(len(data), other.file.journaledSize-other.at)]
}
