package main

import (
	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"
)

// level is a LevelDB database that syncs each commit.
type level struct{ *leveldb.DB }

func openLevel(string) (database, error) {
	db, err := leveldb.OpenFile("/data/level", nil)
	return level{db}, err
}

func (l level) numbers() (count, last int64, err error) {
	all := l.NewIterator(nil, nil)
	defer all.Release()
	for all.Next() {
		count, last = count+1, number(all.Key())
	}
	return count, last, all.Error()
}

func (l level) commit(n int64) error { return l.Put(key(n), nil, &opt.WriteOptions{Sync: true}) }
