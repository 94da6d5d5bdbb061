// Package keep checks the durability of an embedded store. It commits values, records each
// successful commit, and verifies after each restart that all of them are still there.
//
//	// Command keeper lets the simulator check our store: try ./cmd/keeper
//	func main() {
//		keep.Run(func() (keep.Store, error) { return open("data") })
//	}
//
// Command try runs such a program like any other, with kills and power losses.
package keep

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

// Store is the store under test.
type Store interface {
	// Commit returns once the value is durable.
	Commit(key, value string) error
	// Read returns the value of a key, or "" if it has none.
	Read(key string) (string, error)
}

// Coverage probes.
const (
	Committed = "keep.committed" // a value was committed
	Checked   = "keep.checked"   // a non-empty store was verified after a restart
)

const (
	keys  = 50 // number of keys, which are overwritten in a cycle
	pause = 5 * time.Millisecond
	note  = "keep.noted"
)

// Run opens the store, verifies it, and then commits values forever. It exits with status 1 if the
// store returns an error.
func Run(open func() (Store, error)) {
	fmt.Fprintln(os.Stderr, "keep:", run(open))
	os.Exit(1)
}

func run(open func() (Store, error)) error {
	noted, err := os.OpenFile(note, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	defer noted.Close()
	text, err := io.ReadAll(noted)
	if err != nil {
		return err
	}
	last, err := strconv.Atoi(strings.TrimLeft(string(text), "0"))
	if err != nil && strings.Trim(string(text), "0") != "" {
		return fmt.Errorf("%s: %w", note, err)
	}
	store, err := open()
	if err != nil {
		return fmt.Errorf("the store does not open: %w", err)
	}
	if last > 0 {
		if err := check(store, last); err != nil {
			return err
		}
		sim.Reached(Checked)
	}
	for number := last + 1; ; number++ {
		if err := store.Commit(key(number), value(number)); err != nil {
			return fmt.Errorf("commit %s: %w", value(number), err)
		}
		_, err := noted.WriteAt(fmt.Appendf(nil, "%020d", number), 0)
		if err := errors.Join(err, noted.Sync(), syncFolder()); err != nil {
			return err
		}
		sim.Reached(Committed)
		time.Sleep(pause)
	}
}

// syncFolder syncs the current directory, so that the progress file survives a power loss.
func syncFolder() error {
	folder, err := os.Open(".")
	if err != nil {
		return err
	}
	defer folder.Close()
	if err := folder.Sync(); !errors.Is(err, fs.ErrInvalid) { // some systems cannot sync directories
		return err
	}
	return nil
}

func key(number int) string   { return fmt.Sprintf("key%02d", number%keys) }
func value(number int) string { return fmt.Sprintf("value%d", number) }

// check verifies that each key has its last committed value. The store may have one more commit than last records.
func check(store Store, last int) error {
	for number := last; number > 0 && number > last-keys; number-- {
		got, err := store.Read(key(number))
		if err != nil {
			return fmt.Errorf("read %s: %w", key(number), err)
		}
		later := last + 1
		right := got == value(number) || key(later) == key(number) && got == value(later)
		sim.Always(right, "committed", "%s was committed as %s, and is %q after the start", key(number), value(number), got)
		if !right {
			return fmt.Errorf("%s was committed as %s, and is %q", key(number), value(number), got)
		}
	}
	return nil
}
