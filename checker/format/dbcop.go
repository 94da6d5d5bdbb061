package format

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// bincodeParser reads dbcop's history.bincode. Numbers have 8 bytes, the least significant one
// first. Five numbers and three strings come before the sessions. Sessions, transactions, events and
// strings follow their count. An event is a flag for a write, the key, the value and a flag for
// success. Another such flag ends a transaction.
//
// Nothing is allocated by a count, so a wrong one only ends in an error.
type bincodeParser struct {
	in *input
	numbers
	begun                  bool
	sessions, transactions uint64 // remaining in the file, and in the current session
	ops                    []checker.Operation
}

func (p *bincodeParser) step() (err error) {
	switch {
	case !p.begun:
		p.begun = true
		return p.header()
	case p.transactions > 0:
		p.transactions--
		return p.transaction()
	case p.sessions > 0:
		p.sessions--
		p.nextSession()
		p.transactions, err = p.count("transactions")
		return err
	case p.in.need(1):
		return &Error{Offset: p.in.offset(), Err: errors.New("the file should end here, after the last session")}
	case !p.in.ended():
		return &Error{Offset: p.in.offset(), Err: p.in.err}
	}
	return io.EOF
}

func (p *bincodeParser) header() (err error) {
	if _, err := p.in.take(5*8, "dbcop's header"); err != nil {
		return err
	}
	for range 3 {
		length, err := p.count("bytes of a string in dbcop's header")
		for ; length > 0 && err == nil; length -= min(length, 4096) {
			_, err = p.in.take(int(min(length, 4096)), "dbcop's header")
		}
		if err != nil {
			return err
		}
	}
	p.sessions, err = p.count("sessions")
	return err
}

// count reads the number of some things.
func (p *bincodeParser) count(things string) (uint64, error) {
	b, err := p.in.take(8, "a number")
	if err != nil {
		return 0, err
	}
	n := binary.LittleEndian.Uint64(b)
	if n >= 1<<32 {
		return 0, &Error{Offset: p.in.offset() - 8, Err: fmt.Errorf("expected the number of %s, found %d", things, n)}
	}
	return n, nil
}

// flag reads a byte that is 0 or 1.
func (p *bincodeParser) flag(meaning string) (bool, error) {
	b, err := p.in.take(1, "a transaction")
	if err == nil && b[0] > 1 {
		err = &Error{Offset: p.in.offset() - 1, Err: fmt.Errorf("expected 0 or 1 for %s, found %d", meaning, b[0])}
	}
	return err == nil && b[0] == 1, err
}

func (p *bincodeParser) transaction() error {
	events, err := p.count("events")
	for p.ops = p.ops[:0]; events > 0 && err == nil; events-- {
		err = p.event()
	}
	if err != nil {
		return err
	}
	committed, err := p.flag("the success of a transaction")
	if err == nil {
		addDBCop(p.out, p.ops, committed)
	}
	return err
}

func (p *bincodeParser) event() error {
	write, err := p.flag("a read or a write")
	if err != nil {
		return err
	}
	b, err := p.in.take(16, "a transaction")
	if err != nil {
		return err
	}
	var key, value [20]byte
	op := p.operation(write, strconv.AppendUint(key[:0], binary.LittleEndian.Uint64(b), 10),
		strconv.AppendUint(value[:0], binary.LittleEndian.Uint64(b[8:]), 10), 0)
	success, err := p.flag("the success of an event")
	if !success {
		op.Outcome = checker.Failed
	}
	p.ops = append(p.ops, op)
	return err
}

// addDBCop adds a transaction to the latest session. Operations that have failed within a committed
// transaction go before it.
func addDBCop(out *output, ops []checker.Operation, committed bool) {
	session := len(out.sessions) - 1
	if !committed {
		out.node(ops, session, checker.Failed)
		return
	}
	kept := ops[:0]
	for i := range ops {
		if ops[i].Outcome == checker.Failed {
			out.node(ops[i:i+1], session, checker.Failed)
			out.count("event", "without success in committed transactions, taken as failed")
		} else {
			kept = append(kept, ops[i])
		}
	}
	out.node(kept, session, checker.Acknowledged)
}

// dbcopEpoch is the placeholder for the times that dbcop's header requires.
const dbcopEpoch = "1970-01-01T00:00:00+00:00"

// dbcopParameters returns the numbers of dbcop's header: an id, and the numbers of sessions, of keys,
// of transactions in a session and of events in a transaction.
func dbcopParameters(h checker.History, sessions [][][]int) [5]int {
	keys, transactions, events := make(map[string]bool), 0, 0
	for i := range h.Operations {
		keys[h.Operations[i].Key] = true
	}
	for _, session := range sessions {
		transactions = max(transactions, len(session))
		for _, node := range session {
			events = max(events, len(node))
		}
	}
	return [5]int{0, len(sessions), len(keys), transactions, events}
}

func writeBincode(w printer, h checker.History, nodes [][]int) {
	number := func(n uint64) { w.number(binary.LittleEndian, n) }
	flag := func(set bool) {
		if set {
			w.put("\x01")
		} else {
			w.put("\x00")
		}
	}
	sessions := bySession(h, nodes)
	for _, n := range dbcopParameters(h, sessions) {
		number(uint64(n))
	}
	for _, text := range []string{"converted", dbcopEpoch, dbcopEpoch} {
		number(uint64(len(text)))
		w.put(text)
	}
	number(uint64(len(sessions)))
	for _, session := range sessions {
		number(uint64(len(session)))
		for _, node := range session {
			committed := h.Operations[node[0]].Outcome == checker.Acknowledged
			number(uint64(len(node)))
			for _, i := range node {
				op := &h.Operations[i]
				flag(op.Kind == checker.Write)
				number(numberOf(op.Key))
				number(numberOf(op.Version))
				flag(committed) // some programs look only at this flag
			}
			flag(committed)
		}
	}
}

// numberOf parses name as a number, or returns 0.
func numberOf(name string) uint64 {
	n, _ := strconv.ParseUint(name, 10, 64)
	return n
}
