package disk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/keylist"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// maxNamedKeys limits the keys that the log names for a copy.
const maxNamedKeys = 20

const (
	keptCopyText = "this node has started over, and the data that it set aside may be the last copy of acknowledged writes; " +
		"kvnode set-aside keys lists their keys"
	fullDiskText = "the disk is full, and holds data that was set aside; enlarge the disk, move that data to another one, " +
		"or discard it with --force if the other replicas are healthy"
)

// keptCopy describes a copy that only the operator may remove.
type keptCopy struct {
	keys      int // 0 if the copy cannot be checked
	firstKeys []string
}

// keepCopy reports the named copy as a problem, because of the listed keys or because its check has failed with err.
func (l *Log) keepCopy(name string, list keylist.List, err error) {
	kept := keptCopy{keys: len(list), firstKeys: slices.Clone(list.Keys()[:min(len(list), maxNamedKeys)])}
	if err != nil {
		l.logger.Error("cannot check or remove the data that was set aside", "directory", l.path(name), "error", err)
	} else {
		l.logger.Error(keptCopyText, "directory", l.path(name), "keys", kept.keys, "first-keys", kept.firstKeys)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.aside.kept == nil {
		l.aside.kept = map[string]keptCopy{}
	}
	l.aside.kept[name] = kept
}

func (l *Log) readUniqueKeys(name string) (keylist.List, error) {
	text, err := readFile(l.fs, l.uniqueKeysPath(name))
	if err != nil {
		return nil, err
	}
	return keylist.Parse(string(text))
}

// keptNames returns the names of the kept copies, oldest first.
func (s *setAsideState) keptNames() []string {
	return slices.SortedFunc(maps.Keys(s.kept), compareCopies)
}

// forgetRemovedCopies ends the problems of the copies that no longer exist. The caller holds l.aside.files.
func (l *Log) forgetRemovedCopies() {
	copies, err := l.listCopies()
	if err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.aside.kept, func(name string, _ keptCopy) bool { return !slices.Contains(copies, name) })
	l.aside.waiting = l.aside.waiting && len(copies) > 0
}

// SetAsideProblem describes the data that is set aside and needs the operator, or returns "". isFull is set if the
// disk is full. The text names no key. It does not block.
func (l *Log) SetAsideProblem(isFull bool) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var parts []string
	for _, name := range l.aside.keptNames() {
		if keys := l.aside.kept[name].keys; keys > 0 {
			parts = append(parts, fmt.Sprintf("%s may have the last copy of writes to %s", l.path(name), words.Counted(keys, "key")))
		} else {
			parts = append(parts, l.path(name)+" cannot be checked for lost writes, as the log explains")
		}
	}
	if l.aside.waiting && isFull {
		parts = append(parts, l.path(incarnationPrefix+"*")+": "+fullDiskText)
	}
	return strings.Join(parts, "; ")
}

// FirstSetAsideKeys returns some of the keys that SetAsideProblem counts. It does not block.
func (l *Log) FirstSetAsideKeys() (keys []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range l.aside.keptNames() {
		keys = append(keys, l.aside.kept[name].firstKeys...)
	}
	return keys
}

// ListSetAsideKeys returns the keys that SetAsideProblem counts, except those that the cluster has written since, in the
// format of the file UNIQUE-KEYS.
func (l *Log) ListSetAsideKeys(ctx context.Context) ([]byte, error) {
	all := keylist.List{}
	err := l.withKeptCopies(func(names []string, incarnation int) error {
		for _, name := range names {
			list, err := l.readUniqueKeys(name)
			if err == nil {
				list, err = l.findUniqueWrites(ctx, name, incarnation, list)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", l.path(name), err)
			}
			maps.Copy(all, list)
		}
		return nil
	})
	return all.Append(nil), err
}

// DiscardSetAside removes the copies that SetAsideProblem describes, and returns their directories.
func (l *Log) DiscardSetAside(isFull bool) (removed []string, err error) {
	err = l.withKeptCopies(func(kept []string, _ int) error {
		defer l.forgetRemovedCopies()
		copies, err := l.listCopies()
		for _, name := range copies {
			if !isFull && !slices.Contains(kept, name) {
				continue
			}
			if failed := l.removeCopy(name); failed != nil {
				return errors.Join(err, failed)
			}
			l.logger.Warn("discarded the data that was set aside, as requested", "directory", l.path(name))
			removed = append(removed, l.path(name))
		}
		return err
	})
	return removed, err
}

// withKeptCopies calls use while the log stays open, and nothing else creates or removes a copy.
func (l *Log) withKeptCopies(use func(names []string, incarnation int) error) error {
	l.mu.Lock()
	if l.closing {
		l.mu.Unlock()
		return ErrClosed
	}
	names := l.aside.keptNames()
	incarnation := l.aside.incarnations
	l.reading.Add(1)
	l.mu.Unlock()
	defer l.reading.Done()
	l.aside.files.Lock()
	defer l.aside.files.Unlock()
	return use(names, incarnation)
}

// warnIfCopiesFillDisk is called while the disk is full.
func (l *Log) warnIfCopiesFillDisk() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.aside.waiting && !l.aside.loggedFull {
		l.aside.loggedFull = true
		l.logger.Error(fullDiskText, "directory", l.path(incarnationPrefix+"*"))
	}
}
