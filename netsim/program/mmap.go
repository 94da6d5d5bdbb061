//go:build !js && !wasip1

package program

import (
	"bytes"
	"slices"

	"github.com/tetratelabs/wazero/api"
)

// fileMapping is a memory-mapped range of a file. Writes to the file are copied to memory immediately. Writes to memory
// are copied to the file lazily, before the file is accessed or written back.
type fileMapping struct {
	inode    *inode
	writes   bool
	memory   api.Memory
	at       uint32 // address in memory
	from, to int    // offsets in the file
}

// copyFromFile copies a range of the file into memory.
func (m *fileMapping) copyFromFile(from, to int) {
	if from, to = max(from, m.from), min(to, m.to, m.inode.length); from < to {
		m.memory.Write(m.at+uint32(from-m.from), m.inode.readRange(from, to))
	}
}

// copyToFile copies modified bytes from memory to the file. It copies only the bytes that differ, because another
// mapping may have modified others.
func (m *fileMapping) copyToFile(n *Node) {
	end := min(m.to, m.inode.length)
	for from := m.from; from < end; from += pageSize {
		to := min(from+pageSize, end)
		page, _ := m.memory.Read(m.at+uint32(from-m.from), uint32(to-from))
		if m.inode.contentEqualsAt(page, from) {
			continue
		}
		n.process.touchFiles(m.inode)
		before := slices.Clone(m.inode.readRange(from, to))
		for at := 0; at < len(page); at++ {
			begin := at
			for at < len(page) && page[at] != before[at] {
				at++
			}
			if at > begin {
				n.disk.write(m.inode, page[begin:at], from+begin)
				n.refreshMappings(m.inode, from+begin, from+at)
			}
		}
	}
}

// contentEqualsAt reports whether the file's content at the offset at equals page.
func (i *inode) contentEqualsAt(page []byte, at int) bool {
	known := i.data[min(at, len(i.data)):min(at+len(page), len(i.data))]
	return bytes.Equal(page[:len(known)], known) && bytes.Equal(page[len(known):], zeros[:len(page)-len(known)])
}

var zeros [pageSize]byte

// flushMappings flushes the writable mappings of i, or of all files if i is nil.
func (n *Node) flushMappings(i *inode) {
	for k := range n.mappings {
		if m := &n.mappings[k]; m.writes && (i == nil || m.inode == i) {
			m.copyToFile(n)
		}
	}
}

// truncateMappings zeroes the mapped memory beyond the end of i.
func (n *Node) truncateMappings(i *inode) {
	for k := range n.mappings {
		if m := &n.mappings[k]; m.inode == i && i.length < m.to {
			from := max(i.length, m.from)
			m.memory.Write(m.at+uint32(from-m.from), make([]byte, m.to-from))
		}
	}
}

// refreshMappings copies a byte range of the file i, which has just been written, to all memory mappings of the file.
func (n *Node) refreshMappings(i *inode, from, to int) {
	for k := range n.mappings {
		if m := &n.mappings[k]; m.inode == i {
			m.copyFromFile(from, to)
		}
	}
}

// mapCalls are the host calls for memory-mapped files.
var mapCalls = []hostCall{
	{"map", "iilli", withOpenFile(func(p *process, memory api.Memory, f *openFile, a []uint64) errno {
		const copies = 1 // a private copy that is detached from the file
		writes := a[4] > copies
		switch {
		case f.inode.isDir() || a[3]%pageSize != 0:
			return eInval
		case !f.reads || writes && !f.writes:
			return eAccess
		}
		m := fileMapping{inode: f.inode, memory: memory, at: uint32(a[1]), from: int(a[3]), to: int(a[3] + a[2]), writes: writes}
		p.node.flushMappings(f.inode)
		m.copyFromFile(m.from, m.to)
		if a[4] != copies {
			p.node.mappings = append(p.node.mappings, m)
		}
		return ok
	})},
	{"msync", "i", func(p *process, _ api.Memory, a []uint64) errno {
		for _, m := range p.node.mappings {
			if m.at == uint32(a[0]) {
				return p.syncAndBlockProcess(&openFile{node: p.node, inode: m.inode})
			}
		}
		return eInval
	}},
	{"unmap", "i", func(p *process, _ api.Memory, a []uint64) errno {
		p.node.flushMappings(nil)
		p.node.mappings = slices.DeleteFunc(p.node.mappings, func(m fileMapping) bool { return m.at == uint32(a[0]) })
		return ok
	}},
}
