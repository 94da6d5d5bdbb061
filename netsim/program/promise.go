//go:build !js && !wasip1

package program

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// What a disk promises.
//
// Ext4 has one journal for all names and lengths. A sync of a file or a directory that has changed
// writes the data of the file, and then the whole journal at once. So after a loss of power
//
//   - a new file that was synced is there under its name, without a sync of its directory;
//   - all that was renamed, removed, cut or extended before some later sync is so;
//   - who syncs a file and then renames it over another one finds the old or the new one, whole.
//
// A change of names that no sync follows lasts after 5 s, data after 30 s: the kernel writes them by
// itself, earlier if it likes. In between a file that grew within its last page can have its new
// length, and zeros where the data belongs. Where a file replaces another one, or is emptied, written
// anew and closed, ext4 writes its data with that change, unless the option noauto_da_alloc is set.
//
// POSIX has no journal and no kernel that writes by itself. A sync of a file keeps what is in it,
// and not its name: that takes a sync of its directory, which keeps the names there and those that
// they follow from, and no others. Of all else anything may be there, in any order, and what was
// added to a file may end anywhere.

// How long the kernel waits before it writes by itself: commit of ext4(5), vm.dirty_expire_centisecs.
const (
	commitInterval = 5 * netsim.Second
	dirtyExpiry    = 30 * netsim.Second
)

// due is when the kernel writes something by itself; zero: there is nothing.
func (d *disk) due() (at netsim.Time) {
	if d.kind == POSIX {
		return 0
	}
	if len(d.journal) > 0 {
		at = d.since + commitInterval
	}
	for _, i := range d.dirtyInodes() {
		at = earlier(at, i.dirtySince+dirtyExpiry)
		if i.grownSize > i.size {
			at = earlier(at, i.grownAt+commitInterval)
		}
	}
	return at
}

// writeback returns the records of what the kernel writes by itself now.
func (d *disk) writeback() (records [][]byte) {
	for _, i := range d.dirtyInodes() {
		if d.now >= i.dirtySince+dirtyExpiry {
			records = append(records, d.sync(i)...)
		}
	}
	return append(records, d.commit(nil)...)
}

// dirtyInodes lists the files with data that the log does not have.
func (d *disk) dirtyInodes() []*inode {
	d.dirtyFiles = slices.DeleteFunc(d.dirtyFiles, func(i *inode) bool { return len(i.dirty) == 0 || i.links == 0 })
	return slices.Clone(d.dirtyFiles)
}

// sync returns the records that make a file or a directory durable.
func (d *disk) sync(i *inode) [][]byte {
	clean := len(i.dirty) == 0 && i.lastEntry <= d.logged
	switch {
	case d.kind == POSIX && i.dir():
		return d.commitNames(i)
	case d.kind == POSIX:
		return d.commitFile(i)
	case clean:
		return nil
	}
	records, appended := d.flush(i, allPages)
	return append(records, d.commit(appended)...)
}

func allPages(int) bool { return true }

// commit writes the journal and what comes with it, at once.
func (d *disk) commit(with [][]byte) [][]byte {
	var records [][]byte
	for _, c := range d.journal {
		records = append(records, c.record)
	}
	d.logged += len(d.journal)
	d.journal = nil
	records = append(records, with...)
	for _, i := range d.dirtyInodes() {
		if i.grownSize > i.size {
			records = append(records, encodeResize(i.number, i.grownSize))
			i.size = i.grownSize
		}
	}
	return grouped(records)
}

// flush returns what was written to a file, as far as it is kept: pages that are overwritten, each by
// itself, and those that belong to what the journal says of the file.
func (d *disk) flush(i *inode, keep func(page int) bool) (overwritten, appended [][]byte) {
	fresh := i.lastEntry > d.logged
	end := i.size
	for _, page := range i.dirty {
		from, to := page*pageSize, min((page+1)*pageSize, i.length)
		if from >= to || !keep(page) {
			continue
		}
		record := []byte(nil)
		if number, at, data := d.mediaWrite(i, from, i.slice(from, to)); data != nil {
			record = encodeWrite(number, at, data)
		}
		switch {
		case record == nil:
		case fresh || to > i.size:
			appended = append(appended, record)
		default:
			overwritten = append(overwritten, record)
		}
		end = max(end, to)
	}
	if end > i.size {
		appended = append(appended, encodeResize(i.number, end))
		i.size = end
	}
	i.dirty = nil
	return overwritten, appended
}

// withData has a change come with the data of a file, where the disk does that without a sync.
func (d *disk) withData(record []byte, i *inode) []byte {
	if d.kind != Ext4 || len(i.dirty) == 0 {
		return record
	}
	overwritten, appended := d.flush(i, allPages)
	return grouped(slices.Concat([][]byte{record}, overwritten, appended))[0]
}

// flushOnClose is for a file that somebody closes: if it was written anew, its data comes with the change that emptied it.
func (d *disk) flushOnClose(i *inode) {
	if !i.truncated {
		return
	}
	i.truncated = false
	for k := len(d.journal) - 1; k >= 0; k-- {
		if c := &d.journal[k]; c.file == i && c.directories[0] == nil && !c.attrsOnly {
			c.record = d.withData(c.record, i)
			return
		}
	}
}

// commitFile is a sync of a file where names are another matter: its length and what is in it.
func (d *disk) commitFile(i *inode) [][]byte {
	var lengths [][]byte
	d.takeFromJournal(func(c *journalEntry) bool { return c.file == i && c.directories[0] == nil }, &lengths)
	overwritten, appended := d.flush(i, allPages)
	return append(grouped(lengths), append(overwritten, appended...)...)
}

// commitNames is a sync of a directory there: its names, and what they follow from.
func (d *disk) commitNames(directory *inode) [][]byte {
	about := map[*inode]bool{directory: true}
	chosen := make([]bool, len(d.journal))
	for k := len(d.journal) - 1; k >= 0; k-- {
		chosen[k] = d.journal[k].neededFor(about)
	}
	var records [][]byte
	k := -1
	d.takeFromJournal(func(*journalEntry) bool { k++; return chosen[k] }, &records)
	return grouped(records)
}

// neededFor tells whether a change of names is about one of these directories. Then all earlier ones of
// its directories are needed for it.
func (c *journalEntry) neededFor(about map[*inode]bool) bool {
	if c.directories[0] == nil || !about[c.directories[0]] && !about[c.directories[1]] {
		return false
	}
	for _, i := range c.directories {
		if i != nil {
			about[i] = true
		}
	}
	return true
}

// takeFromJournal moves those changes out of the journal that are chosen.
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

// flushAll returns what was never synced, all of it: the process ended in order, and the
// kernel has the time to write. The disk is of no use after that.
func (d *disk) flushAll() [][]byte {
	var records [][]byte
	for _, i := range d.dirtyInodes() {
		overwritten, appended := d.flush(i, allPages)
		records = append(append(records, overwritten...), appended...)
	}
	return append(d.commit(nil), records...)
}

// crashRecords returns what was never synced and is on the platter all the same, when the power is lost, and
// says what is not. Half of the time the kernel has written nothing. The disk is of no use after that.
func (d *disk) crashRecords(draw netsim.Stream) (records [][]byte, lost []string) {
	nothing := draw.Below(2) == 0
	kept := d.journalKept(&draw, nothing)
	gone := map[*inode]bool{} // new files without a name
	for k, c := range d.journal {
		if kept[k] {
			records = append(records, c.record)
			continue
		}
		lost = append(lost, c.what+" ("+c.missingSync()+")")
		gone[c.file] = gone[c.file] || !c.attrsOnly
	}
	for _, i := range d.dirtyInodes() {
		what := fmt.Sprintf("what was written to %s (never synced)", i.path())
		if nothing || d.kind == Ext4 && gone[i] || draw.Below(3) == 0 {
			if !gone[i] {
				lost = append(lost, what)
			}
			continue
		}
		left, whole := d.survivingData(i, &draw)
		if records = append(records, left...); !whole {
			lost = append(lost, "a part of "+what)
		}
	}
	return records, lost
}

// missingSync says which sync a change has waited for.
func (c *journalEntry) missingSync() string {
	if c.directories[0] == nil {
		return "never synced"
	}
	return "directory never synced"
}

// journalKept draws which changes of the journal are there: a first part of it, or, without a journal, the
// first ones of each directory.
func (d *disk) journalKept(draw *netsim.Stream, nothing bool) []bool {
	kept := make([]bool, len(d.journal))
	if nothing {
		return kept
	}
	if d.kind == Ext4 {
		for k := range draw.Below(uint64(len(kept) + 1)) {
			kept[k] = true
		}
		return kept
	}
	about, lengths := map[*inode]bool{}, map[*inode]bool{}
	for k := len(kept) - 1; k >= 0; k-- {
		c := &d.journal[k]
		if draw.Below(3) == 0 {
			about[c.directories[0]], lengths[c.file] = true, true
		}
		kept[k] = c.directories[0] == nil && lengths[c.file] || c.neededFor(about)
	}
	return kept
}

// survivingData is what remains of the data of a file: some of the pages that were overwritten, and of what was
// added a first part. whole: all of it.
func (d *disk) survivingData(i *inode, draw *netsim.Stream) (records [][]byte, whole bool) {
	if i.grownSize > i.size && draw.Below(2) == 0 { // without the data
		return [][]byte{encodeResize(i.number, i.grownSize)}, false
	}
	old, ends := i.size/pageSize, false
	whole = true
	overwritten, appended := d.flush(i, func(page int) bool {
		if page >= old {
			ends = ends || draw.Below(4) == 0
			whole = whole && !ends
			return !ends
		}
		there := draw.Below(2) == 0
		whole = whole && there
		return there
	})
	records = append(overwritten, appended...)
	if d.kind == POSIX && i.size > old*pageSize && draw.Below(2) == 0 { // it ends anywhere
		end := old*pageSize + int(draw.Below(uint64(i.size-old*pageSize)))
		return append(records, encodeResize(i.number, end)), false
	}
	return records, whole
}
