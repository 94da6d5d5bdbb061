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

// Tree is a folder of this computer that machines have on their disks from the start, as the root of their files. It is
// read when a program asks for it. What programs change there, they change on their own disk.
type Tree struct {
	files []*treeFile // a folder comes before what is in it
	alias string
}

// treeFile is a file of a tree.
type treeFile struct {
	host, name string
	in         int // the index of its folder; -1: it is the root
	kind       byte
	mode       uint32
	size       int
	modified   int64
	target     string // of a link

	once sync.Once
	data []byte
	err  error
}

// maxTreeFiles is how many files a tree has at most: each machine has a copy of their names.
const maxTreeFiles = 20_000

// ReadTree reads the names of a folder, but for hidden folders and those that nobody's tests need: vendored modules, and those of npm. A path
// that begins with the alias, wherever it is looked for, is one of this tree: programs that are compiled with -trimpath know
// their source by the path of their module.
func ReadTree(folder, alias string) (*Tree, error) {
	t := &Tree{alias: strings.Trim(alias, "/") + "/"}
	folders := map[string]int{folder: -1}
	err := filepath.WalkDir(folder, func(host string, e fs.DirEntry, err error) error {
		if host == folder {
			return err
		}
		if err != nil || e.IsDir() && (e.Name() == ".git" || e.Name() == "node_modules" || isVendorDir(host)) {
			return fs.SkipDir // what nobody may read, no test needs
		}
		info, err := e.Info()
		if err != nil || len(t.files) == maxTreeFiles {
			return err
		}
		g := &treeFile{host: host, name: e.Name(), in: folders[filepath.Dir(host)], kind: typeFile, mode: uint32(info.Mode().Perm()), size: int(info.Size()), modified: info.ModTime().UnixNano()}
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

// isVendorDir tells whether a folder is the copy of other modules that go mod vendor makes.
func isVendorDir(folder string) bool {
	if filepath.Base(folder) != "vendor" {
		return false
	}
	_, err := os.Stat(filepath.Join(folder, "modules.txt"))
	return err == nil
}

// With is the tree with more files, or with other contents: texts by their paths, as "conf/app.json".
func (t *Tree) With(files map[string]string) *Tree {
	other := &Tree{files: slices.Clone(t.files), alias: t.alias}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		in, names := -1, strings.Split(path, "/")
		for k, name := range names {
			g := &treeFile{name: name, in: in, kind: typeDirectory, mode: 0o755}
			at := slices.IndexFunc(other.files, func(old *treeFile) bool { return old.in == in && old.name == name })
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

// addTree puts a tree on an empty disk.
func (d *disk) addTree(t *Tree) {
	if t == nil {
		return
	}
	planted := make([]*inode, len(t.files))
	for k, g := range t.files {
		in := d.root
		if g.in >= 0 {
			in = planted[g.in]
		}
		i := d.inode(uint64(k + 1))
		i.mode, i.target, i.length, i.size, i.modified, i.changed = g.mode, g.target, g.size, g.size, g.modified, g.modified
		switch g.kind {
		case typeDirectory:
			i.entries = map[string]*inode{}
		case typeFile:
			i.source = g
		}
		d.put(i, in, g.name)
		planted[k] = i
	}
}

// read is the content of the file, which nobody may change.
func (g *treeFile) read() ([]byte, errno) {
	g.once.Do(func() { g.data, g.err = os.ReadFile(g.host) })
	if g.err != nil {
		return nil, eIO
	}
	return g.data, ok
}

// fetch reads the file, unless that has been done, or it has none.
func (i *inode) fetch() errno {
	if i.source == nil || i.data != nil {
		return ok
	}
	data, err := i.source.read()
	i.data = data[:min(len(data), i.length)] // somebody may write to it now
	return err
}

// copyOnWrite gives the file data of its own, which can be changed.
func (i *inode) copyOnWrite() {
	if i.source != nil {
		_ = i.fetch() // whoever opened the file has heard of an error
		i.data, i.source = slices.Clone(i.data), nil
	}
}

// aliased is a path that begins with the alias, from there on.
func (t *Tree) aliased(path string) (string, bool) {
	if t == nil || t.alias == "/" {
		return "", false
	}
	at := strings.Index(path+"/", t.alias)
	if at < 0 || at > 0 && path[at-1] != '/' {
		return "", false
	}
	return strings.TrimSuffix(strings.TrimPrefix(path[at:]+"/", t.alias), "/"), true
}
