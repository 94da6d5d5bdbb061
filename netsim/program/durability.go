//go:build !js && !wasip1

package program

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Durability guarantees of the disk models.
//
// Ext4 has one journal for all names and lengths. Syncing a modified file or directory writes the file's data, and
// then commits the whole journal atomically. So after a power loss:
//
//   - a new file that was synced exists under its name, even if its directory was not synced;
//   - every rename, removal, truncation and extension that preceded any sync has taken effect;
//   - if a file was synced and then renamed over another, either the old or the new file is there, complete.
//
// Without a sync, changes to names become durable after 5 s and data after 30 s, when the kernel writes them back; it
// may do so earlier. Until then, a file that grew within its last page can have its new length with zeros in place of
// the data. If a file replaces another one, or is truncated, rewritten and closed, ext4 writes its data together with
// that change, unless it is mounted with noauto_da_alloc.
//
// POSIX has neither a journal nor background writeback. Syncing a file persists its content but not its name. The
// name requires a sync of the directory, which persists only the changes to that directory and the changes that they
// depend on. Any other change may or may not survive, in any order, and appended data may end anywhere.

// These are the delays after which the kernel writes unsynced changes to disk in the background. They correspond to the
// commit option of ext4(5), and to vm.dirty_expire_centisecs.
const (
	commitInterval = 5 * netsim.Second
	dirtyExpiry    = 30 * netsim.Second
)

// nextWriteback returns the time of the next background writeback, or zero if none is pending.
func (d *disk) nextWriteback() (at netsim.Time) {
	if d.kind == POSIX {
		return 0
	}
	if len(d.journal) > 0 {
		at = d.journalSince + commitInterval
	}
	for _, i := range d.dirtyInodes() {
		at = earlierTime(at, i.dirtySince+dirtyExpiry)
		if i.grownSize > i.journaledSize {
			at = earlierTime(at, i.grownAt+commitInterval)
		}
	}
	return at
}

// writeback returns the log records of the unsynced changes that the kernel's background writeback now makes durable.
func (d *disk) writeback() (records [][]byte) {
	for _, i := range d.dirtyInodes() {
		if d.now >= i.dirtySince+dirtyExpiry {
			records = append(records, d.sync(i)...)
		}
	}
	return append(records, d.commitJournal(nil)...)
}

// dirtyInodes returns the files that have unsynced data, which is not yet in the node's durable log.
func (d *disk) dirtyInodes() []*inode {
	d.dirtyFiles = slices.DeleteFunc(d.dirtyFiles, func(i *inode) bool { return len(i.dirty) == 0 || i.links == 0 })
	return slices.Clone(d.dirtyFiles)
}

// sync implements fsync. It returns the records to append to the node's log to make a file or a directory durable.
func (d *disk) sync(i *inode) [][]byte {
	clean := len(i.dirty) == 0 && i.lastEntry <= d.logged
	switch {
	case d.kind == POSIX && i.isDir():
		return d.commitDirectory(i)
	case d.kind == POSIX:
		return d.commitFile(i)
	case clean:
		return nil
	}
	records, appended := d.flushDirtyPages(i, selectAllPages)
	return append(records, d.commitJournal(appended)...)
}

func selectAllPages(int) bool { return true }

// commitJournal empties the file system journal. It returns a single log record that holds the journal's records and
// those in extra, so that they become durable atomically.
func (d *disk) commitJournal(extra [][]byte) [][]byte {
	var records [][]byte
	for _, c := range d.journal {
		records = append(records, c.record)
	}
	d.logged += len(d.journal)
	d.journal = nil
	records = append(records, extra...)
	for _, i := range d.dirtyInodes() {
		if i.grownSize > i.journaledSize {
			records = append(records, encodeResize(i.number, i.grownSize))
			i.journaledSize = i.grownSize
		}
	}
	return encodeAtomicGroup(records)
}

// flushDirtyPages marks a file as clean, and returns the log records for those of its dirty pages for which keep
// returns true. Each overwritten page becomes durable on its own. The appended pages must be written together with the
// file's journal entries.
func (d *disk) flushDirtyPages(i *inode, keep func(page int) bool) (overwritten, appended [][]byte) {
	fresh := i.lastEntry > d.logged
	end := i.journaledSize
	for _, page := range i.dirty {
		from, to := page*pageSize, min((page+1)*pageSize, i.length)
		if from >= to || !keep(page) {
			continue
		}
		record := []byte(nil)
		if number, at, data := d.mediaWrite(i, from, i.readRange(from, to)); data != nil {
			record = encodeWrite(number, at, data)
		}
		switch {
		case record == nil:
		case fresh || to > i.journaledSize:
			appended = append(appended, record)
		default:
			overwritten = append(overwritten, record)
		}
		end = max(end, to)
	}
	if end > i.journaledSize {
		appended = append(appended, encodeResize(i.number, end))
		i.journaledSize = end
	}
	i.dirty = nil
	return overwritten, appended
}

// attachDirtyData returns one atomic record that contains record and the unsynced data of i. It models the cases in
// which ext4 writes a file's data along with a metadata change, without a sync.
func (d *disk) attachDirtyData(record []byte, i *inode) []byte {
	if d.kind != Ext4 || len(i.dirty) == 0 {
		return record
	}
	overwritten, appended := d.flushDirtyPages(i, selectAllPages)
	return encodeAtomicGroup(slices.Concat([][]byte{record}, overwritten, appended))[0]
}

// flushOnClose models what ext4 does when a file is closed. If the file was truncated and rewritten, its data is
// attached to the journal entry of the truncation, so that both become durable together.
func (d *disk) flushOnClose(i *inode) {
	if !i.truncated {
		return
	}
	i.truncated = false
	for k := len(d.journal) - 1; k >= 0; k-- {
		if c := &d.journal[k]; c.file == i && c.directories[0] == nil && !c.attrsOnly {
			c.record = d.attachDirtyData(c.record, i)
			return
		}
	}
}

// commitFile returns the log records that sync a file under the POSIX disk model. They make the file's length and
// content durable, but not its name.
func (d *disk) commitFile(i *inode) [][]byte {
	var lengths [][]byte
	d.takeFromJournal(func(c *journalEntry) bool { return c.file == i && c.directories[0] == nil }, &lengths)
	overwritten, appended := d.flushDirtyPages(i, selectAllPages)
	return append(encodeAtomicGroup(lengths), append(overwritten, appended...)...)
}

// commitDirectory returns the log records that sync a directory under the POSIX disk model. They hold the changes to
// the directory's entries, and the earlier changes that those depend on.
func (d *disk) commitDirectory(directory *inode) [][]byte {
	dirs := map[*inode]bool{directory: true}
	chosen := make([]bool, len(d.journal))
	for k := len(d.journal) - 1; k >= 0; k-- {
		chosen[k] = d.journal[k].addDirsIfOverlapping(dirs)
	}
	var records [][]byte
	k := -1
	d.takeFromJournal(func(*journalEntry) bool { k++; return chosen[k] }, &records)
	return encodeAtomicGroup(records)
}

// addDirsIfOverlapping reports whether the journal entry changes a directory in the set dirs. If so, it adds every
// directory that the entry changes to the set, because the entry depends on all earlier changes to those directories.
func (c *journalEntry) addDirsIfOverlapping(dirs map[*inode]bool) bool {
	if c.directories[0] == nil || !dirs[c.directories[0]] && !dirs[c.directories[1]] {
		return false
	}
	for _, i := range c.directories {
		if i != nil {
			dirs[i] = true
		}
	}
	return true
}

// takeFromJournal removes the chosen entries from the journal and appends their records to records.
func (d *disk) takeFromJournal(chosen func(c *journalEntry) bool, records *[][]byte) {
	var left []journalEntry
	for k := range d.journal {
		if chosen(&d.journal[k]) {
			*records = append(*records, d.journal[k].record)
		} else {
			left = append(left, d.journal[k])
		}
	}
	d.journal = left
}

// flushAll returns the records for all unsynced changes. It is used when the process was stopped and the kernel has
// time to write everything back. The disk must not be used afterwards.
func (d *disk) flushAll() [][]byte {
	var records [][]byte
	for _, i := range d.dirtyInodes() {
		overwritten, appended := d.flushDirtyPages(i, selectAllPages)
		records = append(append(records, overwritten...), appended...)
	}
	return append(d.commitJournal(nil), records...)
}

// chooseChangesSurvivingCrash chooses at random which unsynced changes survive a power loss. It returns their records,
// and descriptions of the changes that are lost. In half of the cases all unsynced changes are lost. The disk must not
// be used afterwards.
func (d *disk) chooseChangesSurvivingCrash(draw netsim.Stream) (records [][]byte, lost []string) {
	loseAll := draw.Below(2) == 0
	kept := d.chooseSurvivingEntries(&draw, loseAll)
	gone := map[*inode]bool{} // files whose name or length was lost
	for k, c := range d.journal {
		if kept[k] {
			records = append(records, c.record)
			continue
		}
		lost = append(lost, c.description+" ("+c.describeMissingSync()+")")
		gone[c.file] = gone[c.file] || !c.attrsOnly
	}
	for _, i := range d.dirtyInodes() {
		what := fmt.Sprintf("data written to %s (never synced)", i.path())
		if loseAll || d.kind == Ext4 && gone[i] || draw.Below(3) == 0 {
			if !gone[i] {
				lost = append(lost, what)
			}
			continue
		}
		left, whole := d.chooseSurvivingData(i, &draw)
		if records = append(records, left...); !whole {
			lost = append(lost, "some "+what)
		}
	}
	return records, lost
}

// describeMissingSync returns a description, for the failure trace, of the fsync that would have made the journal entry
// durable.
func (c *journalEntry) describeMissingSync() string {
	if c.directories[0] == nil {
		return "never synced"
	}
	return "directory never synced"
}

// chooseSurvivingEntries chooses at random which journal entries survive: a prefix of the journal on Ext4, and a prefix
// for each directory on POSIX.
func (d *disk) chooseSurvivingEntries(draw *netsim.Stream, loseAll bool) []bool {
	kept := make([]bool, len(d.journal))
	if loseAll {
		return kept
	}
	if d.kind == Ext4 {
		for k := range draw.Below(uint64(len(kept) + 1)) {
			kept[k] = true
		}
		return kept
	}
	dirs, lengths := map[*inode]bool{}, map[*inode]bool{}
	for k := len(kept) - 1; k >= 0; k-- {
		c := &d.journal[k]
		if draw.Below(3) == 0 {
			dirs[c.directories[0]], lengths[c.file] = true, true
		}
		kept[k] = c.directories[0] == nil && lengths[c.file] || c.addDirsIfOverlapping(dirs)
	}
	return kept
}

// chooseSurvivingData chooses at random which unsynced data of a file survives a power loss: some of the overwritten
// pages, and a prefix of the appended pages. whole reports whether all of the data survives.
func (d *disk) chooseSurvivingData(i *inode, draw *netsim.Stream) (records [][]byte, whole bool) {
	if i.grownSize > i.journaledSize && draw.Below(2) == 0 { // the new length without the data
		return [][]byte{encodeResize(i.number, i.grownSize)}, false
	}
	oldSize, ends := i.journaledSize, false
	whole = true
	overwritten, appended := d.flushDirtyPages(i, func(page int) bool {
		if page >= oldSize/pageSize {
			ends = ends || draw.Below(4) == 0
			whole = whole && !ends
			return !ends
		}
		there := draw.Below(2) == 0
		whole = whole && there
		return there
	})
	records = append(overwritten, appended...)
	if d.kind == POSIX && i.journaledSize > oldSize && draw.Below(2) == 0 { // cut the appended data at an arbitrary offset
		end := oldSize + int(draw.Below(uint64(i.journaledSize-oldSize)))
		return append(records, encodeResize(i.number, end)), false
	}
	return records, whole
}
