package disk

import (
	"errors"
	"os"
	"strings"
)

// Protections returns the names that SetProtections last stored in the directory.
func (l *Log) Protections() ([]string, error) {
	text, err := readFile(l.fs, l.path(protectionsName))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, l.dirError("cannot be read", err)
	}
	return strings.Fields(string(text)), nil
}

// SetProtections durably stores the names of the security features that guard the directory's data, so that a later
// process can notice that one is missing. The names must not contain white space. They outlast the node's incarnation.
func (l *Log) SetProtections(names []string) error {
	return l.writeSmallFile(protectionsName, strings.Join(names, "\n")+"\n")
}

// SetProtections is like Log.SetProtections. It must be called before Complete.
func (f *RestoreWriter) SetProtections(names []string) error { return f.log.SetProtections(names) }
