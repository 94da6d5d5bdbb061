package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
)

// LostVersion returns the cold version that remains in a lost record, or nil if r is not a well-formed one.
func (r Record) LostVersion() *store.Version {
	if !r.IsLost() || r.Key[0] != recordVersion {
		return nil
	}
	reader := codec.NewReader(r.Value)
	cold := readColdHeader(&reader)
	v := store.ReadVersion(&reader)
	if reader.Close() != nil {
		return nil
	}
	v.Value = nil
	v.Cold = cold
	return &v
}

// LostImport is like LostVersion for an import record. The entry has no value.
func (r Record) LostImport() *BackupEntry {
	if !r.IsLost() || r.Key[0] != recordImport {
		return nil
	}
	reader := codec.NewReader(r.Value)
	readColdHeader(&reader)
	entry := ReadBackupEntry(&reader)
	if reader.Close() != nil {
		return nil
	}
	return &entry
}

// lostValueError returns the error of a reader that needs the value of a lost record.
func lostValueError(class error, r Record) error {
	key := string(r.Key[1:])
	entry := r.LostImport()
	if entry != nil {
		key = entry.Key
	}
	return fmt.Errorf("%w: the value of the key %.100q was lost to disk damage", class, key)
}
