// Command databases commits numbers to an unmodified embedded database, and checks that no commit is lost.
// The test cuts the power.
//
//	databases sqlite FULL|EXTRA|…   (PRAGMA synchronous)
//	databases bbolt [nosync]
//	databases badger
//	databases leveldb
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"time"

	"github.com/gofrs/flock"

	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

// database stores numbers.
type database interface {
	numbers() (count, last int64, err error)
	commit(n int64) error
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// run commits consecutive numbers. After each commit it records the number in a synced file, so that it knows after a
// restart which numbers the database must have.
func run(arguments []string) error {
	if err := os.MkdirAll("/data", 0o700); err != nil {
		return err
	}
	alone, err := flock.New("/data/lock").TryLock()
	if err != nil {
		return err
	}
	if !alone {
		return errors.New("another process uses /data")
	}
	open := map[string]func(string) (database, error){"sqlite": openSQLite, "bbolt": openBolt, "badger": openBadger, "leveldb": openLevel}[arguments[0]]
	db, err := open(append(arguments, "")[1])
	if err != nil {
		return err
	}
	count, last, err := db.numbers()
	if err != nil {
		return err
	}
	sim.Always(count == last, "whole", "the last number is %d, and there are %d", last, count)
	committed, err := noted()
	if err != nil {
		return err
	}
	sim.Always(last >= committed, "committed", "%d was committed, and the last number is %d", committed, last)
	for n := last + 1; ; n++ {
		if err := errors.Join(db.commit(n), note(n)); err != nil {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// key encodes a number so that keys sort numerically.
func key(n int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

func number(key []byte) int64 { return int64(binary.BigEndian.Uint64(key)) }

const notes = "/data/committed"

func note(n int64) error {
	file, err := os.OpenFile(notes, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "%020d", n)
	return errors.Join(err, file.Sync(), file.Close())
}

// noted returns the last number that was recorded as committed, or 0 if there is none.
func noted() (int64, error) {
	text, err := os.ReadFile(notes)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(text) == 0 {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(text), 10, 64)
}
