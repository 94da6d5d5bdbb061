package format

import (
	"errors"
	"io"
	"math"
	"os"

	"github.com/sequitur-kv/sequitur/checker"
)

// A parser reads one format.
type parser interface {
	// parseNext reads a record, and adds its operations to the output. It returns io.EOF after the last one.
	parseNext() error
}

// wholeHistoryParser is a parser that can interpret some operations better once the whole history has been read.
type wholeHistoryParser interface {
	finish(ops []checker.Operation)
}

// newParser returns the parser for a format other than Auto.
func newParser(f Format, in *inputBuffer, out *parserOutput) parser {
	switch f {
	case JSONLines:
		return newJSONLinesParser(in, out)
	case EDN, JepsenJSON:
		return &jepsenEventParser{
			valueScanner: newValueScanner(in, f == JepsenJSON), jepsenConverter: newJepsenConverter(out),
		}
	case JepsenLog:
		return &jepsenLogParser{in: in, jepsenConverter: newJepsenConverter(out)}
	case Plume:
		return &plumeParser{
			in: in, numericHistoryBuilder: newNumericHistoryBuilder(out), sessions: make(map[string]*plumeSession),
		}
	case Text, Auto:
		return newTextParser(in, out)
	case AWDIT, DBCop, DBCopJSON, DBCopText, Cobra, Viper:
	}
	out.whole = true // these formats list one session after the other
	switch f {
	case AWDIT:
		return &awditParser{in: in, numericHistoryBuilder: newNumericHistoryBuilder(out)}
	case DBCop:
		return &bincodeParser{in: in, numericHistoryBuilder: newNumericHistoryBuilder(out)}
	case DBCopJSON:
		return &dbcopJSONParser{
			valueScanner: newValueScanner(in, true), numericHistoryBuilder: newNumericHistoryBuilder(out),
		}
	case DBCopText:
		return &dbcopTextParser{in: in, numericHistoryBuilder: newNumericHistoryBuilder(out)}
	default:
		out.warn("this is the log of one session; to read all sessions, name their directory")
		return &sessionLogsParser{format: f, out: out, log: newSessionLogParser(f, in, out, "1")}
	}
}

// Reader reads the operations of a history. It is not safe for concurrent use.
type Reader struct {
	format Format
	parser parser
	out    parserOutput
	next   int   // of out.ops
	begun  bool  // Next has returned an operation
	err    error // applies after out.ops
	closer io.Closer
	file   string // within the directory that was opened, if it is one file

	bound int // maximum number of operations in out
	in    *inputBuffer
	size  int64 // of all of in, or 0 if that is unknown
}

// Open reads a history from a file or a directory. Its errors do not name the path.
func Open(path string, f Format) (*Reader, error) {
	f, err := Parse(string(f))
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return openDirectory(path, f)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, withoutPath(err)
	}
	r, err := NewReader(file, f)
	if err != nil {
		file.Close()
		return nil, err
	}
	r.closer = file
	return r, nil
}

// NewReader reads a history from a stream. It blocks for the first bytes, and with Auto until it can detect the
// format. ReadAll is faster if the stream is a file or has the method Size() int64.
func NewReader(source io.Reader, f Format) (*Reader, error) {
	f, err := Parse(string(f))
	if err != nil {
		return nil, err
	}
	r := &Reader{bound: math.MaxInt}
	if r.in, r.format, err = openInput(source, f); err != nil {
		return nil, err
	}
	if r.in.verbatim {
		r.size = inputSize(source)
	}
	r.parser = newParser(r.format, r.in, &r.out)
	return r, nil
}

// inputSize returns the size of a stream, or 0 if that is unknown.
func inputSize(source io.Reader) int64 {
	switch source := source.(type) {
	case interface{ Size() int64 }:
		return source.Size()
	case *os.File:
		if info, err := source.Stat(); err == nil && info.Mode().IsRegular() {
			return info.Size()
		}
	}
	return 0
}

// SetMaxOperations makes reading fail with ErrTooMany if it must keep more than the given number of operations in
// memory. The reader allocates only a few hundred more than that.
func (r *Reader) SetMaxOperations(operations int) { r.bound = operations }

// AllowTruncated makes the reader accept truncated input. It returns the complete records, with a warning instead of
// the error that wraps ErrTruncated. It also drops records that may be incomplete, such as a last line without a
// newline. ReadAll then also drops the reads of versions that were never written, since their writes may have been
// lost. Call it before the first Next or ReadAll.
func (r *Reader) AllowTruncated() { r.out.allowTruncated = true }

// KeepInitialReads exempts the reads of initial versions, which need no write, from being dropped after AllowTruncated.
func (r *Reader) KeepInitialReads(isInitial func(key, version string) bool) {
	r.out.isInitial = isInitial
}

// Format returns the format that is read. It is never Auto.
func (r *Reader) Format() Format { return r.format }

// Next returns the next operation, or io.EOF after the last one. The operations of a transaction are consecutive. An
// input without operations ends with ErrEmpty, an invalid one with an *Error.
//
// Formats that list one session after another are read completely on the first call. The others are read
// incrementally, in memory proportional to the number of sessions and keys.
func (r *Reader) Next() (checker.Operation, error) {
	for r.Buffered() == 0 {
		if r.err != nil {
			return checker.Operation{}, r.err
		}
		if r.out.whole {
			r.readToEnd()
			continue
		}
		if r.next > 0 {
			r.out.ops, r.next = r.out.ops[:copy(r.out.ops, r.out.ops[r.next:])], 0
		}
		r.readRecord()
	}
	r.next, r.begun = r.next+1, true
	return r.out.ops[r.next-1], nil
}

// Buffered returns the number of operations that Next can return without reading more input. If it is 0, the last
// transaction that Next returned is complete.
func (r *Reader) Buffered() int { return len(r.out.ops) - r.out.held - r.next }

// readRecord parses one record, and saves any error in r.err.
func (r *Reader) readRecord() {
	err := r.parser.parseNext()
	if len(r.out.ops)-r.next > r.bound {
		r.out.ops, r.out.held, r.next, r.err = nil, 0, 0, ErrTooMany
		return
	}
	if err == nil {
		return
	}
	err = withFileName(r.file, err)
	found := r.begun || r.Buffered() > 0
	if found && r.out.tolerateTruncation(err) {
		err = io.EOF
	}
	if !found && errors.Is(err, io.EOF) {
		err = ErrEmpty
	}
	r.out.dropUnfinishedTransaction()
	r.err = err
}

// readToEnd reads all records into r.out.
func (r *Reader) readToEnd() {
	for r.err == nil {
		if ops := r.out.ops; len(ops) >= estimateSampleSize && cap(ops)-len(ops) < spareOperations {
			r.out.ops = append(allocOperations(min(r.estimateOperationCount(), r.bound)+spareOperations), ops...)
		}
		r.readRecord()
	}
	switch {
	case !errors.Is(r.err, io.EOF):
		r.out.ops, r.next = nil, 0
	case r.out.whole:
		if f, ok := r.parser.(wholeHistoryParser); ok {
			f.finish(r.out.ops)
		}
		// Truncation between two records is detectable only in formats with an explicit end.
		if r.out.cut || r.out.allowTruncated && r.format != DBCop && r.format != DBCopJSON {
			r.out.dropReadsWithoutWrites()
		}
	}
}

const (
	estimateSampleSize = 4096 // operations to read before estimating the total
	spareOperations    = 256  // room for the operations of the next record
)

// estimateOperationCount estimates the total number of operations, so that a long slice is not copied repeatedly.
func (r *Reader) estimateOperationCount() int {
	have := float64(len(r.out.ops))
	if r.size <= 0 || r.in.offset() > r.size {
		return int(2 * have)
	}
	all := have * float64(r.size) / float64(r.in.offset())
	return int(min(max(all+(all-have)/16, 1.125*have), 1024*have)) + estimateSampleSize
}

// ReadAll returns the operations that Next has not returned, as a history. If Next was never called, it also handles
// records whose meaning depends on later lines, such as a read of 0 before the write of 0.
func (r *Reader) ReadAll() (checker.History, error) {
	if r.err == nil {
		r.out.whole = !r.begun
		r.readToEnd()
	}
	if !errors.Is(r.err, io.EOF) {
		return checker.History{}, r.err
	}
	h := checker.History{Operations: r.out.ops[r.next:], Sessions: r.Sessions(), Exact: r.Exact()}
	r.out.ops, r.next = nil, 0
	return h, nil
}

// Sessions returns the names of the sessions so far, by their numbers. The caller must not change them.
func (r *Reader) Sessions() []string { return r.out.sessions }

// Exact reports whether the input declares that every write has a unique version; see checker.History.Exact. The result
// is valid after the first Next.
func (r *Reader) Exact() bool { return r.out.exact }

// Warnings returns warnings about the input so far, one sentence each. They describe data that was dropped and
// assumptions that were made, and should be shown to the user.
func (r *Reader) Warnings() []string { return r.out.formatWarnings() }

// Close closes the files that Open opened.
func (r *Reader) Close() error {
	closer := r.closer
	if r.closer = nil; closer == nil {
		return nil
	}
	return closer.Close()
}
