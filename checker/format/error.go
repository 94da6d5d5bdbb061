package format

import (
	"errors"
	"fmt"
	"os"
	"strconv"
)

var (
	// ErrTruncated is wrapped by the Error for an input that ends in the middle of a record or of a
	// compressed stream. See Reader.AllowTruncated.
	ErrTruncated = errors.New("the input is truncated")

	// ErrEmpty is the error for an input without operations.
	ErrEmpty = errors.New("the history has no operations")

	// ErrTooMany is the error for a history with more operations than Reader.SetMaxOperations allows.
	ErrTooMany = errors.New("the history has too many operations")
)

// Error describes a problem in the input and its position. It does not include the path that was opened.
type Error struct {
	File   string // within a directory; otherwise ""
	Line   int    // from 1; 0 in a binary format
	Offset int64  // in a binary format: the byte offset, after decompression
	Err    error  // the underlying error
}

func (e *Error) Error() string {
	place := "line " + strconv.Itoa(e.Line)
	if e.Line == 0 {
		place = "byte " + strconv.FormatInt(e.Offset, 10)
	}
	if e.File != "" {
		place = quoteWordIfNeeded(e.File) + ", " + place
	}
	return place + ": " + e.Err.Error()
}

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// withLineNumber adds a line number to err, unless it is nil or already has a position.
func withLineNumber(line int, err error) error {
	if err == nil {
		return nil
	}
	if placed := (*Error)(nil); errors.As(err, &placed) {
		return err
	}
	return &Error{Line: max(line, 1), Err: err}
}

// truncationError returns the error for an input that ends in the middle of the named element.
func truncationError(what string) error {
	return fmt.Errorf("%w in the middle of %s", ErrTruncated, what)
}

// withoutPath removes the file path from an error, because the caller already knows the path.
func withoutPath(err error) error {
	if cause := (*os.PathError)(nil); errors.As(err, &cause) {
		return cause.Err
	}
	return err
}
