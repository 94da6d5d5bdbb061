//go:build !js && !wasip1

package program

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/tetratelabs/wazero/api"

	"github.com/sequitur-kv/sequitur/netsim"
)

// sortedNames returns the directory's entry names, sorted.
func (i *inode) sortedNames() []string {
	names := make([]string, 0, len(i.entries))
	for name := range i.entries {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// directoryPath returns the absolute path of a directory, or "" for the root.
func (i *inode) directoryPath() (whole string) {
	for ; i.parent != nil; i = i.parent {
		whole = "/" + i.name + whole
	}
	return whole
}

// isAncestorOf reports whether directory is i itself or lies anywhere below i.
func (i *inode) isAncestorOf(directory *inode) bool {
	if i == directory {
		return true
	}
	for _, entry := range i.entries {
		if entry.isDir() && entry.isAncestorOf(directory) {
			return true
		}
	}
	return false
}

// shuffledEntries returns the directory's entries in a pseudo-random order that key determines. As on Linux, the order
// is not alphabetical, but it stays the same while the directory is unchanged.
func (i *inode) shuffledEntries(key netsim.Seed) []resolvedPath {
	list := make([]resolvedPath, 0, len(i.entries))
	for _, name := range i.sortedNames() {
		list = append(list, resolvedPath{name: name, inode: i.entries[name]})
	}
	slices.SortStableFunc(list, func(a, b resolvedPath) int { return cmp.Compare(key.Draw(a.name), key.Draw(b.name)) })
	return list
}

func hostReadDir(p *process, m api.Memory, f *openFile, a []uint64) errno {
	switch {
	case !f.inode.isDir():
		return eNotDir
	case p.node.disk.inodes[f.inode.number] != f.inode:
		return eNoEnt // the directory was removed
	case a[3] == 0:
		f.listing = f.inode.shuffledEntries(p.node.order)
		p.inputs().readDirectory(f.inode)
	}
	var all []byte
	for k := min(a[3], uint64(len(f.listing))); k < uint64(len(f.listing)); k++ {
		name, i := f.listing[k].name, f.listing[k].inode
		if f.inode.entries[name] != i {
			continue // removed since the listing began
		}
		all = binary.LittleEndian.AppendUint64(all, k+1)
		all = binary.LittleEndian.AppendUint64(all, i.number)
		all = binary.LittleEndian.AppendUint32(all, uint32(len(name)))
		all = binary.LittleEndian.AppendUint32(all, uint32(i.wasiFileType()))
		all = append(all, name...)
	}
	buf, _ := m.Read(uint32(a[1]), uint32(a[2]))
	m.WriteUint32Le(uint32(a[4]), uint32(copy(buf, all)))
	return ok
}
