package main

import "github.com/dgraph-io/badger/v4"

// badgerDB is a Badger database that syncs each commit. Its files are small, as a simulated node has little memory.
type badgerDB struct{ *badger.DB }

func openBadger(string) (database, error) {
	db, err := badger.Open(badger.DefaultOptions("/data/badger").WithSyncWrites(true).WithLoggingLevel(badger.ERROR).
		WithMemTableSize(1 << 20).WithValueLogFileSize(1 << 20).WithValueThreshold(1 << 10).WithBlockCacheSize(1 << 20).WithIndexCacheSize(1 << 20))
	return badgerDB{db}, err
}

func (d badgerDB) numbers() (count, last int64, err error) {
	err = d.View(func(tx *badger.Txn) error {
		all := tx.NewIterator(badger.IteratorOptions{})
		defer all.Close()
		for all.Rewind(); all.Valid(); all.Next() {
			count, last = count+1, number(all.Item().Key())
		}
		return nil
	})
	return count, last, err
}

func (d badgerDB) commit(n int64) error {
	return d.Update(func(tx *badger.Txn) error { return tx.Set(key(n), nil) })
}
