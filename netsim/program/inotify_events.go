//go:build !js && !wasip1

package program

import "slices"

// The methods in this file translate file operations into inotify events. Each is called after its operation.

// notifyFile reports an event of a file to the watchers of its directory and of the file itself. at is the name by
// which the file was opened, which matters if it has several hard links.
func (p *process) notifyFile(at resolvedPath, mask uint32) {
	for _, in := range p.inotifies {
		if at.parent == nil || at.parent.entries[at.name] != at.inode { // opened as ".", or renamed since
			at.parent, at.name = at.inode.parent, at.inode.name
		}
		mask |= at.inode.inotifyDirFlag()
		if at.inode.links > 0 || in.watches[at.parent].mask&inExclUnlink == 0 {
			in.report(at.parent, inotifyEvent{mask: mask, name: at.name})
		}
		in.report(at.inode, inotifyEvent{mask: mask})
	}
}

// notifyCreate reports that file has the new name at.
func (p *process) notifyCreate(at resolvedPath, file *inode) {
	if file.links > 1 {
		p.notify(file, inotifyEvent{mask: inAttrib})
	}
	p.notify(at.parent, inotifyEvent{mask: inCreate | file.inotifyDirFlag(), name: at.name})
}

func (p *process) notifyRemove(at resolvedPath) {
	if !at.inode.isDir() {
		p.notify(at.inode, inotifyEvent{mask: inAttrib})
	}
	p.notifyIfDeleted(at.inode)
	p.notify(at.parent, inotifyEvent{mask: inDelete | at.inode.inotifyDirFlag(), name: at.name})
}

func (p *process) notifyRename(from, to resolvedPath) {
	p.renames++
	dirFlag := from.inode.inotifyDirFlag()
	p.notify(from.parent, inotifyEvent{mask: inMovedFrom | dirFlag, cookie: p.renames, name: from.name})
	p.notify(to.parent, inotifyEvent{mask: inMovedTo | dirFlag, cookie: p.renames, name: to.name})
	p.notify(from.inode, inotifyEvent{mask: inMoveSelf})
	if to.inode != nil {
		p.notify(to.inode, inotifyEvent{mask: inAttrib | dirFlag})
		p.notifyIfDeleted(to.inode)
	}
}

func (p *process) notifyClose(f *openFile) {
	if f.writes {
		p.notifyFile(f.location(), inCloseWrite)
	} else {
		p.notifyFile(f.location(), inCloseNoWrite)
	}
	p.notifyIfDeleted(f.inode)
}

// notifyIfDeleted ends the watches of a file that has neither a name nor an open descriptor.
func (p *process) notifyIfDeleted(file *inode) {
	refersToFile := func(d descriptor) bool {
		f, isFile := d.(*openFile)
		return isFile && f.inode == file
	}
	for _, in := range p.inotifies {
		if file.links == 0 && !slices.ContainsFunc(p.descriptors, refersToFile) {
			in.report(file, inotifyEvent{mask: inDeleteSelf})
			in.removeWatch(file)
		}
	}
}

func (p *process) notify(watched *inode, e inotifyEvent) {
	for _, in := range p.inotifies {
		in.report(watched, e)
	}
}

func (i *inode) inotifyDirFlag() uint32 {
	if i.isDir() {
		return inIsDir
	}
	return 0
}
