package corpus

import (
	_ "embed"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

//go:embed testdata/collections.txt
var collectionLines string

// collection is a repository with histories.
type collection struct {
	name  string // of its checkout
	root  string // of the histories, beginning with name
	least int    // fewer histories mean that the checkout is incomplete
}

func collections(t *testing.T) []collection {
	t.Helper()
	var all []collection
	for line := range strings.Lines(collectionLines) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var address, commit, directory string
		var least int
		if _, err := fmt.Sscan(line, &address, &commit, &directory, &least); err != nil {
			t.Fatalf("collections.txt: %q: %v", line, err)
		}
		name := path.Base(address)
		all = append(all, collection{name, path.Join(name, directory), least})
	}
	return all
}

var (
	sessionLog  = regexp.MustCompile(`^[TJ]\d+\.log$`) // of Cobra or Viper
	historyFile = regexp.MustCompile(`\.(txt|edn|json|bincode|log)$`)
)

// find returns the histories of a collection: each directory with logs of sessions, and each other
// file that ends like a history.
func (c collection) find(files fs.FS) ([]string, error) {
	var found []string
	err := fs.WalkDir(files, c.root, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == ".git" && entry.IsDir():
			return fs.SkipDir
		case sessionLog.MatchString(entry.Name()):
			found = append(found, path.Dir(name))
		case historyFile.MatchString(name) && !entry.IsDir():
			found = append(found, name)
		}
		return nil
	})
	slices.Sort(found)
	found = slices.Compact(found)
	if err == nil && len(found) < c.least {
		err = fmt.Errorf("%s has %d histories, want at least %d", c.root, len(found), c.least)
	}
	return found, err
}
