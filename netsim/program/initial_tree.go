//go:build !js && !wasip1

package program

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// FileTree is a real directory that forms the initial root file system of simulated hosts. File contents are read on
// demand. Changes by a program affect only its own simulated disk.
type FileTree struct {
	files []*treeFile // a directory precedes its entries
	alias string
}

// treeFile is a file in a FileTree.
type treeFile struct {
	realPath, name string
	parentIndex    int // index of the parent directory; -1 for the root
	kind           byte
	mode           uint32
	size           int
	modified       int64
	target         string // of a symbolic link

	once sync.Once
	data []byte
	err  error
}

// maxTreeFiles limits the number of files in a tree, because each host copies their metadata.
const maxTreeFiles = 20_000

// ReadTree scans a directory, skipping .git, node_modules and vendored modules, which tests do not need. alias is
// another name for the tree's root, usually a module path: if a program opens a path that does not exist and contains
// alias as whole elements, the part after alias is looked up in the tree. That is needed because programs compiled with
// -trimpath refer to their source files by module path.
func ReadTree(folder, alias string) (*FileTree, error) {
	t := &FileTree{alias: strings.Trim(alias, "/") + "/"}
	folders := map[string]int{folder: -1}
	err := filepath.WalkDir(folder, func(host string, e fs.DirEntry, err error) error {
		if host == folder {
			return err
		}
		if err != nil || e.IsDir() && (e.Name() == ".git" || e.Name() == "node_modules" || isVendorDir(host)) {
			return fs.SkipDir // an unreadable directory is skipped too, since tests could not read it either
		}
		info, err := e.Info()
		if err != nil || len(t.files) == maxTreeFiles {
			return err
		}
		g := &treeFile{realPath: host, name: e.Name(), parentIndex: folders[filepath.Dir(host)], kind: typeFile, mode: uint32(info.Mode().Perm()), size: int(info.Size()), modified: info.ModTime().UnixNano()}
		switch {
		case e.IsDir():
			folders[host], g.kind, g.size = len(t.files), typeDirectory, 0
		case info.Mode()&fs.ModeSymlink != 0:
			g.kind, g.size = typeLink, 0
			if g.target, err = os.Readlink(host); err != nil {
				return err
			}
		case !info.Mode().IsRegular():
			return nil
		}
		t.files = append(t.files, g)
		return nil
	})
	return t, err
}

// isVendorDir reports whether a directory was created by go mod vendor.
func isVendorDir(folder string) bool {
	if filepath.Base(folder) != "vendor" {
		return false
	}
	_, err := os.Stat(filepath.Join(folder, "modules.txt"))
	return err == nil
}

// WithFiles returns a copy of the tree with files added or replaced. The keys of files are paths such as
// "conf/app.json".
func (t *FileTree) WithFiles(files map[string]string) *FileTree {
	other := &FileTree{files: slices.Clone(t.files), alias: t.alias}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		in, names := -1, strings.Split(path, "/")
		for k, name := range names {
			g := &treeFile{name: name, parentIndex: in, kind: typeDirectory, mode: 0o755}
			at := slices.IndexFunc(other.files, func(old *treeFile) bool { return old.parentIndex == in && old.name == name })
			if k == len(names)-1 {
				g.kind, g.mode, g.size = typeFile, 0o644, len(files[path])
				g.once.Do(func() { g.data = []byte(files[path]) })
			}
			switch {
			case at < 0:
				at, other.files = len(other.files), append(other.files, g)
			case other.files[at].kind != typeDirectory:
				other.files[at] = g
			}
			in = at
		}
	}
	return other
}

// addTree populates an empty disk from t.
func (d *disk) addTree(t *FileTree) {
	if t == nil {
		return
	}
	inodes := make([]*inode, len(t.files))
	for k, g := range t.files {
		in := d.root
		if g.parentIndex >= 0 {
			in = inodes[g.parentIndex]
		}
		i := d.getOrCreateInode(uint64(k + 1))
		i.mode, i.target, i.length, i.journaledSize, i.modified, i.changed = g.mode, g.target, g.size, g.size, g.modified, g.modified
		switch g.kind {
		case typeDirectory:
			i.entries = map[string]*inode{}
		case typeFile:
			i.treeFile = g
		}
		d.addEntry(i, in, g.name)
		inodes[k] = i
	}
}

// read returns the file's content, which the caller must not modify.
func (g *treeFile) read() ([]byte, errno) {
	g.once.Do(func() { g.data, g.err = os.ReadFile(g.realPath) })
	if g.err != nil {
		return nil, eIO
	}
	return g.data, ok
}

// loadFromTree loads the content of a file that comes from a FileTree, unless it is already loaded.
func (i *inode) loadFromTree() errno {
	if i.treeFile == nil || i.data != nil {
		return ok
	}
	data, err := i.treeFile.read()
	i.data = data[:min(len(data), i.length)] // the real file may have grown since the scan
	return err
}

// copyOnWrite gives the file a private copy of its data, so that it can be modified.
func (i *inode) copyOnWrite() {
	if i.treeFile != nil {
		_ = i.loadFromTree() // any error was reported when the file was opened
		i.data, i.treeFile = slices.Clone(i.data), nil
	}
}

// cutRootAlias returns the part of path that follows the alternative name of the tree's root (see ReadTree), and
// reports whether path contains that name.
func (t *FileTree) cutRootAlias(path string) (string, bool) {
	if t == nil || t.alias == "/" {
		return "", false
	}
	at := strings.Index(path+"/", t.alias)
	if at < 0 || at > 0 && path[at-1] != '/' {
		return "", false
	}
	return strings.TrimSuffix(strings.TrimPrefix(path[at:]+"/", t.alias), "/"), true
}
