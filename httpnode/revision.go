package httpnode

import (
	"net/http"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fastpath"
)

// The revision of a version is its hybrid timestamp.

const (
	revisionHeader = "Sequitur-Revision"
	revisionDigits = 20 // enough for any uint64
)

// formatRevision returns a revision in decimal. Leading zeros make the strings compare like the numbers.
func formatRevision(revision hlc.Time) (text [revisionDigits]byte) {
	for i := len(text) - 1; i >= 0; i-- {
		text[i] = '0' + byte(revision%10)
		revision /= 10
	}
	return text
}

// setRevisionHeader sets revisionHeader, unless revision is zero.
func setRevisionHeader(w http.ResponseWriter, revision hlc.Time) {
	if revision != 0 {
		text := formatRevision(revision)
		fastpath.SetHeader(w, revisionHeader, text[:])
	}
}

// appendRevisionField appends the field "revision", unless revision is zero.
func appendRevisionField(buf []byte, revision hlc.Time) []byte {
	if revision == 0 {
		return buf
	}
	text := formatRevision(revision)
	buf = append(buf, `,"revision":"`...)
	return append(append(buf, text[:]...), '"')
}

// prefersRevisions reports whether r has the header "Prefer: revisions".
func prefersRevisions(r *http.Request) bool { return prefers(r, "revisions") }

// revisionOf returns the revision that a GET, PUT or DELETE has found or written, or zero.
func revisionOf(response *core.Response) hlc.Time {
	isMissing := response.Status == wire.StatusNotFound || response.Status == wire.StatusUnmet && len(response.Value) == 0
	if isMissing || !response.Status.RevealsState() {
		return 0
	}
	return response.Clock
}

// setRevision parses the option if-revision.
func (opts *requestOptions) setRevision(text string) {
	n, err := strconv.ParseUint(text, 10, 64)
	switch {
	case err != nil:
		opts.recordError("if-revision is %.100q; it must be a revision from a response, which has %d digits", text, revisionDigits)
	case n == 0:
		opts.recordError("if-revision is 0, which no key has; to require that the key does not exist, use if-none-match with *")
	case opts.revision != 0 && opts.revision != hlc.Time(n):
		opts.recordError("if-revision is given twice, with different values")
	default:
		opts.revision = hlc.Time(n)
	}
}

// parseRevisionField is like setRevision, for a JSON value. It rejects a number, which JSON libraries would round.
func (opts *requestOptions) parseRevisionField(value jsonSpan) {
	if !value.isString() {
		opts.recordError("if-revision is %.100s; it must be a revision from a response, as a string", value.text)
		return
	}
	opts.setRevision(value.stringValue())
}
