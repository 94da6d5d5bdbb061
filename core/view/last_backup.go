package view

import (
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
)

// BackedUp is the log entry that sets Configuration.LastBackup. It starts no epoch, so it interrupts no state transfer.
type BackedUp struct {
	Time    hlc.Time
	Instead hlc.Time // the time to replace; the entry is ignored if another one is there
}

func (e BackedUp) kind() byte { return kindBackedUp }

func (e BackedUp) append(buf []byte) []byte {
	return codec.AppendUint(codec.AppendUint(buf, uint64(e.Time)), uint64(e.Instead))
}

func (e BackedUp) apply(c *pendingConfig) Outcome {
	if !c.Enables(release.BackupTimes) || c.LastBackup != e.Instead {
		return Outcome{}
	}
	c.LastBackup = e.Time
	c.changed = true
	return Outcome{Result: Done}
}
