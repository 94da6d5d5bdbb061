//go:build !js && !wasip1

package program

import (
	"fmt"

	"github.com/tetratelabs/wazero/api"
)

// fileAttributes holds a file's owner and permission bits. They are recorded but never enforced, because processes run
// as root.
type fileAttributes struct {
	mode     uint32 // the low 12 bits of the Linux mode
	uid, gid uint32
}

// Modes of the files that exist without a program creating them, and the default umask.
const (
	modeAll      = 0o777
	modeTempDir  = 0o1777
	modeHomeDir  = 0o700
	modeFile     = 0o644
	modeDevice   = 0o666
	modePipe     = 0o600
	defaultUmask = 0o022
)

// typeBits maps a WASI file type to the type bits of a Linux mode.
var typeBits = map[byte]uint32{
	typePipe: 0o010000, typeCharDevice: 0o020000, typeDirectory: 0o040000,
	typeFile: 0o100000, typeLink: 0o120000, typeStream: 0o140000,
}

// attributesForNewFile returns the attributes of a file that the process creates now.
func (p *process) attributesForNewFile() fileAttributes {
	return fileAttributes{mode: p.mode &^ p.umask}
}

// setAttributes changes the mode and the owner of a file. Like a change of the file's length, it is added to the
// journal and is not durable at once.
func (d *disk) setAttributes(i *inode, to fileAttributes) {
	if i.fileAttributes == to {
		return
	}
	c := journalEntry{record: encodeAttributes(i.number, to), file: i, description: "the new mode or owner of " + i.path(), attrsOnly: true}
	if i.isDir() {
		c.directories[0] = i
	}
	d.addToJournal(c)
	i.fileAttributes = to
}

// attributeCalls are the host calls for modes and owners, which WASI lacks.
var attributeCalls = []hostCall{
	{"mode", "i", func(p *process, _ api.Memory, a []uint64) errno { // sets the mode of the next file that the process creates
		p.mode = uint32(a[0]) & 0o7777
		return ok
	}},
	{"umask", "i", func(p *process, _ api.Memory, a []uint64) errno {
		before := p.umask
		p.umask = uint32(a[0]) & modeAll
		return errno(before)
	}},
	{"attributes", "iiiiiii", func(p *process, m api.Memory, a []uint64) errno {
		at, err := p.fileFromArgs(m, a)
		if err != ok {
			return err
		}
		i := at.inode
		to := i.fileAttributes
		for k, value := range []*uint32{&to.mode, &to.uid, &to.gid} {
			if given := uint32(a[4+k]); int32(given) != -1 {
				*value = given
			}
		}
		if to.mode &= 0o7777; to.mode != i.mode {
			p.node.traceFile("changed", i, fmt.Sprintf("to mode %04o", to.mode))
		}
		p.node.disk.setAttributes(i, to)
		i.changed = p.wallClock()
		p.notifyFile(at, inAttrib)
		return ok
	}},
}

// fileFromArgs returns the file that a host call refers to. The call's arguments a hold a directory descriptor, and a
// path relative to that directory. If the path is empty, it returns the file of the descriptor itself.
func (p *process) fileFromArgs(m api.Memory, a []uint64) (resolvedPath, errno) {
	if a[2] == 0 {
		if f := p.openFileByFD(a[0]); f != nil {
			return f.location(), ok
		}
		return resolvedPath{}, eBadf
	}
	at, err := p.resolvePathArg(m, a[0], a[1], a[2], a[3] != 0)
	switch {
	case err != ok:
		return resolvedPath{}, err
	case at.inode == nil:
		return resolvedPath{}, eNoEnt
	}
	return at, ok
}
