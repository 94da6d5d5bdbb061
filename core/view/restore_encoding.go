package view

import (
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
)

// AppendBackupPart appends the canonical encoding of p, which must not be zero.
func AppendBackupPart(buf []byte, p BackupPart) []byte {
	return appendFraction(appendBackup(buf, p.Backup), p.Index, p.Count)
}

// ReadBackupPart decodes the output of AppendBackupPart.
func ReadBackupPart(r *codec.Reader) BackupPart {
	p := BackupPart{Backup: readBackup(r)}
	p.Index, p.Count = readFraction(r)
	return p
}

func appendBackup(buf []byte, b Backup) []byte {
	return codec.AppendString(codec.AppendFixed64(codec.AppendFixed64(buf, b.ID), uint64(b.Source)), b.Time)
}

func readBackup(r *codec.Reader) Backup {
	return Backup{ID: r.Fixed64(), Source: token.ClusterID(r.Fixed64()), Time: r.String()}
}

func appendFraction(buf []byte, index, count int) []byte {
	return codec.AppendUint(codec.AppendUint(buf, uint64(index)), uint64(count))
}

func readFraction(r *codec.Reader) (index, count int) {
	if index, count = int(r.UintMax(shard.Slots)), int(r.UintMax(shard.Slots)); index < 1 || index > count {
		r.Fail()
	}
	return index, count
}

func (e PartReport) kind() byte    { return kindPartReport }
func (e AcceptRestore) kind() byte { return kindAcceptRestore }

func (e PartReport) append(buf []byte) []byte {
	return codec.AppendBool(AppendBackupPart(codec.AppendFixed64(buf, uint64(e.Life)), e.Part), e.Imported)
}

func (e AcceptRestore) append(buf []byte) []byte { return codec.AppendFixed64(buf, e.Backup) }

// The bits of restore.Accepted and restore.Damaged.
const (
	acceptedFlag = 1
	damagedFlag  = 2
)

func appendRestores(buf []byte, c *Configuration) []byte {
	buf = codec.AppendUint(codec.AppendBool(buf, c.awaitsRestore), uint64(len(c.restores)))
	for _, r := range c.restores {
		if buf = codec.AppendBool(codec.AppendBool(appendBackup(buf, r.Backup), r.Started), r.Accepted); r.Damaged {
			buf[len(buf)-1] |= damagedFlag
		}
		buf = codec.AppendUint(buf, uint64(len(r.Parts)))
		for _, p := range r.Parts {
			buf = codec.AppendBool(appendFraction(codec.AppendFixed64(buf, uint64(p.Life)), p.Index, p.Count), p.Imported)
		}
	}
	return buf
}

func (c *Configuration) readRestores(r *codec.Reader) {
	c.awaitsRestore = r.Bool()
	for n := r.Count(16); n > 0 && r.Err() == nil; n-- {
		one := restore{Backup: readBackup(r), Started: r.Bool()}
		flags := r.UintMax(acceptedFlag | damagedFlag)
		one.Accepted, one.Damaged = flags&acceptedFlag != 0, flags&damagedFlag != 0
		for parts := r.Count(8); parts > 0 && r.Err() == nil; parts-- {
			p := reportedPart{Life: IncarnationID(r.Fixed64())}
			p.Index, p.Count = readFraction(r)
			p.Imported = r.Bool()
			one.Parts = append(one.Parts, p)
		}
		c.restores = append(c.restores, one)
	}
	if c.awaitsRestore && len(c.restores) == 0 {
		r.Fail()
	}
}
