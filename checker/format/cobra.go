package format

import (
	"encoding/binary"
	"fmt"
	"io"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// The write ids that have a special meaning in the logs of the Cobra serializability checker.
const (
	cobraInitial = 0xbebeebee // the key has its initial value
	cobraNull    = 0xdeadbeef // the key does not exist
	cobraUnknown = 0xabddefee // writes have no ids, and are known by their values
	cobraFence   = 0x23332333 // these two mark all writes of Cobra's garbage collection key
	cobraNoFence = 0x66666666
)

// cobraParser reads the binary log of one session in the format of the Cobra checker. Each record is a letter followed
// by 8-byte big-endian numbers:
//
//	S transaction                    it starts
//	R transaction write key value    it reads a write of another transaction
//	W write key value
//	C transaction                    it commits; with A it aborts
//
// Keys and values are hashes. The id of a write is its version.
type cobraParser struct {
	in      *inputBuffer
	out     *parserOutput
	session int
	open    bool
	id      uint64 // of the open transaction
	ops     []checker.Operation
}

func (p *cobraParser) parseNext() error {
	start := p.in.offset()
	if !p.in.ensureBytes(1) {
		if p.open || !p.in.reachedEOF() {
			return &Error{Offset: start, Err: p.in.unexpectedEndError("a transaction")}
		}
		return io.EOF
	}
	letter, count := p.in.rest[0], 1
	switch {
	case letter == 'S':
	case !p.open:
		return &Error{Offset: start, Err: fmt.Errorf("invalid record type %q: expected S (start of a transaction)",
			p.in.rest[:1])}
	case letter == 'R':
		count = 4
	case letter == 'W':
		count = 3
	case letter != 'C' && letter != 'A':
		return &Error{Offset: start, Err: fmt.Errorf("invalid record type %q: "+
			"expected R (read), W (write), C (commit) or A (abort)", p.in.rest[:1])}
	}
	record, err := p.in.takeBytes(1+8*count, "a transaction")
	if err != nil {
		return err
	}
	var n [4]uint64
	for i := range count {
		n[i] = binary.BigEndian.Uint64(record[1+8*i:])
	}
	switch {
	case letter == 'R':
		p.addOperation(checker.Read, n[0], n[1], n[2], n[3])
	case letter == 'W':
		p.addOperation(checker.Write, p.id, n[0], n[1], n[2])
	case letter == 'S':
		if p.open {
			p.out.addCountedWarning("transaction", "without an end, taken as aborted")
			p.endTransaction(checker.Failed)
		}
		p.open, p.id = true, n[0]
	case n[0] != p.id:
		err := fmt.Errorf("expected a commit or abort of transaction %d, found one of transaction %d", p.id, n[0])
		return &Error{Offset: start, Err: err}
	case letter == 'C':
		p.endTransaction(checker.Acknowledged)
	default:
		p.endTransaction(checker.Failed)
	}
	return nil
}

func (p *cobraParser) addOperation(kind checker.Kind, writer, write, key, value uint64) {
	var buffer [48]byte
	op := checker.Operation{Kind: kind, Key: p.out.internKey(strconv.AppendUint(buffer[:0], key, 10))}
	version := strconv.AppendUint(buffer[:0], write, 10)
	switch {
	case kind == checker.Read && (write == cobraInitial || write == cobraNull || writer == cobraInitial):
		version = nil
	case write == cobraUnknown:
		version = strconv.AppendUint(buffer[:0], value, 10)
	case write == cobraFence, write == cobraNoFence:
		version = strconv.AppendUint(append(version, '@'), writer, 10)
	}
	op.Version = p.out.copyString(version)
	p.ops = append(p.ops, op)
}

func (p *cobraParser) endTransaction(outcome checker.Outcome) {
	p.out.addOperations(p.ops, p.session, outcome)
	p.open, p.ops = false, p.ops[:0]
}

// cobraWriterIDsByVersion returns, for each key and version, the id of the first transaction that writes it.
func cobraWriterIDsByVersion(h checker.History, transactions [][]int) map[[2]string]uint64 {
	writers := make(map[[2]string]uint64)
	for _, transaction := range transactions {
		for _, i := range transaction {
			if op := &h.Operations[i]; op.Kind == checker.Write && writers[[2]string{op.Key, op.Version}] == 0 {
				writers[[2]string{op.Key, op.Version}] = cobraTransactionID(transaction)
			}
		}
	}
	return writers
}

// cobraTransactionID returns an id for a transaction that differs from all special ids.
func cobraTransactionID(transaction []int) uint64 { return 1<<32 + uint64(transaction[0]) }

// writeCobra writes one session's log in Cobra's binary format. If repeated is set, some version is written more than
// once, and the writes are identified by their values instead of by ids.
func writeCobra(w bufferedPrinter, h checker.History, session [][]int, writers map[[2]string]uint64, repeated bool) {
	record := func(letter byte, numbers ...uint64) {
		w.print(string(letter))
		for _, n := range numbers {
			w.writeUint64(binary.BigEndian, n)
		}
	}
	for _, transaction := range session {
		record('S', cobraTransactionID(transaction))
		for _, i := range transaction {
			op := &h.Operations[i]
			key, value := parseUintOrZero(op.Key), parseUintOrZero(op.Version)
			writer, write := writers[[2]string{op.Key, op.Version}], value
			if repeated {
				writer, write = cobraUnknown, cobraUnknown
			}
			switch {
			case op.Kind == checker.Write:
				record('W', write, key, value)
			case op.Version == "":
				record('R', cobraInitial, cobraInitial, key, 0)
			default:
				record('R', writer, write, key, value)
			}
		}
		record('C', cobraTransactionID(transaction))
	}
}
