//go:build !js && !wasip1

package program

import (
	"encoding/binary"
	"fmt"
)

// These are the types of the records that the file system writes to the node's durable log. The comment on each type
// lists its fields.
const (
	recordCreate     = iota + 1 // directory, name, inode, kind, mode, symlink target
	recordRemove                // directory, name
	recordRename                // directory, name, directory, name
	recordWrite                 // inode, offset, data
	recordResize                // inode, size
	recordLink                  // directory, name, inode
	recordGroup                 // length-prefixed records that persist atomically
	recordAttributes            // inode, mode, user, group
)

func encodeCreate(in uint64, name string, number uint64, kind byte, mode uint32, target string) []byte {
	record := binary.AppendUvarint(appendEntryName([]byte{recordCreate}, in, name), number)
	return append(binary.AppendUvarint(append(record, kind), uint64(mode)), target...)
}

func encodeLink(in uint64, name string, number uint64) []byte {
	return binary.AppendUvarint(appendEntryName([]byte{recordLink}, in, name), number)
}

func encodeRemove(in uint64, name string) []byte {
	return appendEntryName([]byte{recordRemove}, in, name)
}

func encodeRename(from uint64, name string, to uint64, newName string) []byte {
	return appendEntryName(appendEntryName([]byte{recordRename}, from, name), to, newName)
}

func encodeWrite(number uint64, at int, data []byte) []byte {
	record := binary.AppendUvarint([]byte{recordWrite}, number)
	return append(binary.AppendUvarint(record, uint64(at)), data...)
}

func encodeAttributes(number uint64, a fileAttributes) []byte {
	record := binary.AppendUvarint([]byte{recordAttributes}, number)
	for _, value := range []uint32{a.mode, a.uid, a.gid} {
		record = binary.AppendUvarint(record, uint64(value))
	}
	return record
}

func encodeResize(number uint64, size int) []byte {
	return binary.AppendUvarint(binary.AppendUvarint([]byte{recordResize}, number), uint64(size))
}

// encodeAtomicGroup combines log records into one, so that a power loss keeps either all of them or none.
func encodeAtomicGroup(records [][]byte) [][]byte {
	if len(records) < 2 {
		return records
	}
	group := []byte{recordGroup}
	for _, record := range records {
		group = append(binary.AppendUvarint(group, uint64(len(record))), record...)
	}
	return [][]byte{group}
}

func appendEntryName(record []byte, in uint64, name string) []byte {
	record = binary.AppendUvarint(record, in)
	record = binary.AppendUvarint(record, uint64(len(name)))
	return append(record, name...)
}

// recordReader decodes the fields of a record.
type recordReader []byte

func (r *recordReader) readUvarint() uint64 {
	x, n := binary.Uvarint(*r)
	if n <= 0 {
		panic(fmt.Sprintf("program: invalid disk record in the log: %x", []byte(*r)))
	}
	*r = (*r)[n:]
	return x
}

func (r *recordReader) readString() string {
	length := r.readUvarint()
	text := string((*r)[:length])
	*r = (*r)[length:]
	return text
}

// applyRecord applies a record to the file system. Records for deleted files have no visible effect.
func (d *disk) applyRecord(record []byte) {
	r := recordReader(record[1:])
	switch record[0] {
	case recordCreate:
		in, name, number := d.getOrCreateDirectory(r.readUvarint()), r.readString(), r.readUvarint()
		made := d.getOrCreateInode(number)
		kind := r.readUvarint()
		if kind == typeDirectory && !made.isDir() {
			made.entries = map[string]*inode{}
		}
		if kind == typeStream {
			made.specialType = typeStream
		}
		made.mode = uint32(r.readUvarint())
		made.target = string(r)
		d.addEntry(made, in, name)
	case recordLink:
		in, name := d.getOrCreateDirectory(r.readUvarint()), r.readString()
		d.addEntry(d.getOrCreateInode(r.readUvarint()), in, name)
	case recordRemove:
		d.removeEntry(d.getOrCreateDirectory(r.readUvarint()), r.readString())
	case recordRename:
		from, name := d.getOrCreateDirectory(r.readUvarint()), r.readString()
		to, newName := d.getOrCreateDirectory(r.readUvarint()), r.readString()
		if moved := from.entries[name]; moved != nil {
			moved.links++ // keep the link count above zero
			d.removeEntry(from, name)
			d.addEntry(moved, to, newName)
			moved.links--
		}
	case recordWrite:
		d.replayFileChange(r.readUvarint(), func(i *inode) { at := int(r.readUvarint()); i.write(r, at) })
	case recordResize:
		d.replayFileChange(r.readUvarint(), func(i *inode) { i.resize(int(r.readUvarint())) })
	case recordAttributes:
		i := d.getOrCreateInode(r.readUvarint())
		i.mode, i.uid, i.gid = uint32(r.readUvarint()), uint32(r.readUvarint()), uint32(r.readUvarint())
	case recordGroup:
		for len(r) > 0 {
			d.applyRecord([]byte(r.readString()))
		}
	}
}

// getOrCreateInode returns the inode with the given number. It creates the inode if it does not exist, which happens if
// the log record that gave the file its name was lost or comes later in the log.
func (d *disk) getOrCreateInode(number uint64) *inode {
	i := d.inodes[number]
	if i == nil {
		i = &inode{number: number}
		d.inodes[number] = i
		d.lastInode = max(d.lastInode, number)
	}
	return i
}

func (d *disk) getOrCreateDirectory(number uint64) *inode {
	i := d.getOrCreateInode(number)
	if i.entries == nil {
		i.entries = map[string]*inode{}
	}
	return i
}

// addEntry links i into a directory, replacing any entry with that name.
func (d *disk) addEntry(i, in *inode, name string) {
	d.removeEntry(in, name)
	in.entries[name] = i
	i.links++
	i.parent, i.name = in, name
}

// removeEntry removes a directory entry. Open descriptors keep the file alive.
func (d *disk) removeEntry(in *inode, name string) {
	if gone := in.entries[name]; gone != nil {
		delete(in.entries, name)
		if gone.links--; gone.links == 0 {
			delete(d.inodes, gone.number)
		}
	}
}

// replayFileChange applies a change from the node's log to a file. The change is already durable, so the file is left
// without dirty pages.
func (d *disk) replayFileChange(number uint64, change func(i *inode)) {
	i := d.getOrCreateInode(number)
	change(i)
	i.journaledSize, i.dirty = i.length, nil
}
