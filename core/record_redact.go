package core

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/antientropy"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// RedactValues returns a copy of r in which each client value is replaced by hide(value). The hash of a cold value is
// replaced by that of a hidden JSON string of the same length.
func (r Record) RedactValues(hide func(value []byte) []byte) Record {
	if len(r.Key) == 0 || len(r.Value) == 0 {
		return r
	}
	reader := codec.NewReader(r.Value)
	switch kind := r.Key[0]; {
	case r.IsCold():
		return r.redactCold(hide)
	case kind == recordVersion:
		if v := store.ReadVersion(&reader); reader.Close() == nil {
			v = hidden.Mask(hide).Version(v)
			r.Value = store.AppendVersion(nil, &v)
		}
	case isLogEntryRecord(r.Key):
		if e := wire.ReadLogEntry(&reader); reader.Close() == nil {
			e.Versions = hidden.Mask(hide).Versions(e.Versions)
			r.Value = wire.AppendLogEntry(nil, e)
		}
	case kind == recordImport && len(r.Key) > 1:
		if s := ReadBackupEntry(&reader); reader.Close() == nil {
			s.Value = hidden.Mask(hide).Version(store.Version{Key: s.Key, Value: s.Value}).Value
			r.Value = AppendBackupEntry(nil, &s)
		}
	}
	return r
}

// redactCold is RedactValues for a record in the cold form or the lost form.
func (r Record) redactCold(hide func(value []byte) []byte) Record {
	reader := codec.NewReader(r.Value)
	cold := readColdHeader(&reader)
	if reader.Err() != nil {
		return r
	}
	standIn := bytes.Repeat([]byte("x"), int(cold.Size))
	standIn[0] = '"'
	standIn[len(standIn)-1] = '"'
	rest := Record{Key: r.Key, Value: reader.Raw(reader.Remaining())}.RedactValues(hide)
	redacted := Record{Key: r.Key, Value: append(appendColdHeader(nil, store.ColdValueOf(hide(standIn))), rest.Value...)}
	if r.IsLost() {
		return redacted.AsLost()
	}
	return redacted
}

// PrepareRedaction returns the input that a shell must record and pass to the next Step if it redacts its recording.
//
// Redaction makes all values of one length equal, so the result lacks the loaded or fetched values that the machine would
// reject, and tells which checksums match. Redaction also shrinks counters and sets, so the result states the room
// that they leave for values.
func (m *Machine) PrepareRedaction(input Input) Input {
	if m.config.hasStoreBudget() {
		budget := m.cold.budget(&input, m.transfers.receiver.StagedBytes())
		input.ValueBytes = max(1, m.store.RoomForValues(budget))
	}
	if input.Kind == InputLoaded {
		input.Load = m.withoutWrongRecords(input.Load)
	}
	if input.Kind == InputMessage && input.Message.To == m.identity.Life { // others are relayed or dropped
		message := *input.Message
		message.Body = m.withComparisonsDone(message.Body)
		input.Message = &message
	}
	return input
}

func (m *Machine) withComparisonsDone(body wire.Body) wire.Body {
	switch body := body.(type) {
	case *wire.Checksums:
		return antientropy.Redact(m.store, body, m.config.Limits.Compared)
	case *wire.Reply:
		if m.values.IsWrongFetch(body.Counter, body.Value) {
			emptied := *body
			emptied.Value = nil
			return &emptied
		}
	}
	return body
}

func (m *Machine) withoutWrongRecords(load *Load) *Load {
	records := slices.Clone(load.Records)
	for i, record := range records {
		isWrong := !m.imports.queue.awaits(i, record.Value)
		if record.hasVersionKey() {
			value := record.loadedValue()
			isWrong = value == nil || m.values.IsWrongRead(load.ID, i, value)
		}
		if isWrong {
			records[i].Value = nil
		}
	}
	return &Load{ID: load.ID, Records: records}
}
