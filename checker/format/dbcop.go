package format

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// bincodeParser reads history.bincode, the binary format of the dbcop checker. Numbers are 8 bytes, little-endian. A
// header of five numbers and three strings precedes the sessions. Each list of sessions, transactions or events, and
// each string, is prefixed with its length. An event consists of an is-write flag, the key, the value and a success
// flag. A transaction ends with its own success flag.
//
// The parser never allocates memory based on a count, so a corrupt count only causes an error.
type bincodeParser struct {
	in *inputBuffer
	numericHistoryBuilder
	begun                  bool
	sessions, transactions uint64 // remaining in the file, and in the current session
	ops                    []checker.Operation
}

func (p *bincodeParser) parseNext() (err error) {
	switch {
	case !p.begun:
		p.begun = true
		return p.readHeader()
	case p.transactions > 0:
		p.transactions--
		return p.readTransaction()
	case p.sessions > 0:
		p.sessions--
		p.nextSession()
		p.transactions, err = p.readCount("transactions")
		return err
	case p.in.ensureBytes(1):
		return &Error{Offset: p.in.offset(), Err: errors.New("unexpected data after the last session of the history")}
	case !p.in.reachedEOF():
		return &Error{Offset: p.in.offset(), Err: p.in.err}
	}
	return io.EOF
}

func (p *bincodeParser) readHeader() (err error) {
	if _, err := p.in.takeBytes(5*8, "dbcop's header"); err != nil {
		return err
	}
	for range 3 {
		length, err := p.readCount("bytes of a string in dbcop's header")
		for ; length > 0 && err == nil; length -= min(length, 4096) {
			_, err = p.in.takeBytes(int(min(length, 4096)), "dbcop's header")
		}
		if err != nil {
			return err
		}
	}
	p.sessions, err = p.readCount("sessions")
	return err
}

// readCount reads an 8-byte count. The argument things names what is counted, for the error message.
func (p *bincodeParser) readCount(things string) (uint64, error) {
	b, err := p.in.takeBytes(8, "a number")
	if err != nil {
		return 0, err
	}
	n := binary.LittleEndian.Uint64(b)
	if n >= 1<<32 {
		return 0, &Error{Offset: p.in.offset() - 8,
			Err: fmt.Errorf("the number of %s is %d, but must be less than 2^32",
				things, n)}
	}
	return n, nil
}

// readBoolByte reads a byte that is 0 or 1.
func (p *bincodeParser) readBoolByte(meaning string) (bool, error) {
	b, err := p.in.takeBytes(1, "a transaction")
	if err == nil && b[0] > 1 {
		err = &Error{Offset: p.in.offset() - 1, Err: fmt.Errorf("the flag byte for %s must be 0 or 1, found %d",
			meaning, b[0])}
	}
	return err == nil && b[0] == 1, err
}

func (p *bincodeParser) readTransaction() error {
	events, err := p.readCount("events")
	for p.ops = p.ops[:0]; events > 0 && err == nil; events-- {
		err = p.readEvent()
	}
	if err != nil {
		return err
	}
	committed, err := p.readBoolByte("the success of a transaction")
	if err == nil {
		addDBCopTransaction(p.out, p.ops, committed)
	}
	return err
}

func (p *bincodeParser) readEvent() error {
	write, err := p.readBoolByte("a read or a write")
	if err != nil {
		return err
	}
	b, err := p.in.takeBytes(16, "a transaction")
	if err != nil {
		return err
	}
	var key, value [20]byte
	op := p.newOperation(write, strconv.AppendUint(key[:0], binary.LittleEndian.Uint64(b), 10),
		strconv.AppendUint(value[:0], binary.LittleEndian.Uint64(b[8:]), 10), 0)
	success, err := p.readBoolByte("the success of an event")
	if !success {
		op.Outcome = checker.Failed
	}
	p.ops = append(p.ops, op)
	return err
}

// addDBCopTransaction adds a transaction to the latest session. If a committed transaction contains failed operations,
// they are added before it as standalone operations.
func addDBCopTransaction(out *parserOutput, ops []checker.Operation, committed bool) {
	session := len(out.sessions) - 1
	if !committed {
		out.addOperations(ops, session, checker.Failed)
		return
	}
	kept := ops[:0]
	for i := range ops {
		if ops[i].Outcome == checker.Failed {
			out.addOperations(ops[i:i+1], session, checker.Failed)
			out.addCountedWarning("event", "without success in committed transactions, taken as failed")
		} else {
			kept = append(kept, ops[i])
		}
	}
	out.addOperations(kept, session, checker.Acknowledged)
}

// dbcopEpoch is the placeholder for the times that dbcop's header requires.
const dbcopEpoch = "1970-01-01T00:00:00+00:00"

// dbcopHeaderNumbers returns the numbers of dbcop's header: an id, and the numbers of sessions, of keys,
// of transactions in a session and of events in a transaction.
func dbcopHeaderNumbers(h checker.History, sessions [][][]int) [5]int {
	keys, transactions, events := make(map[string]bool), 0, 0
	for i := range h.Operations {
		keys[h.Operations[i].Key] = true
	}
	for _, session := range sessions {
		transactions = max(transactions, len(session))
		for _, txn := range session {
			events = max(events, len(txn))
		}
	}
	return [5]int{0, len(sessions), len(keys), transactions, events}
}

func writeBincode(w bufferedPrinter, h checker.History, txns [][]int) {
	number := func(n uint64) { w.writeUint64(binary.LittleEndian, n) }
	flag := func(set bool) {
		if set {
			w.print("\x01")
		} else {
			w.print("\x00")
		}
	}
	sessions := transactionsBySession(h, txns)
	for _, n := range dbcopHeaderNumbers(h, sessions) {
		number(uint64(n))
	}
	for _, text := range []string{"converted", dbcopEpoch, dbcopEpoch} {
		number(uint64(len(text)))
		w.print(text)
	}
	number(uint64(len(sessions)))
	for _, session := range sessions {
		number(uint64(len(session)))
		for _, txn := range session {
			committed := h.Operations[txn[0]].Outcome == checker.Acknowledged
			number(uint64(len(txn)))
			for _, i := range txn {
				op := &h.Operations[i]
				flag(op.Kind == checker.Write)
				number(parseUintOrZero(op.Key))
				number(parseUintOrZero(op.Version))
				flag(committed) // some programs look only at this flag
			}
			flag(committed)
		}
	}
}

// parseUintOrZero parses name as a number, or returns 0.
func parseUintOrZero(name string) uint64 {
	n, _ := strconv.ParseUint(name, 10, 64)
	return n
}
