package httpnode

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The forms of the requests that requestOptions parses.
var (
	getForm = requestForm{
		parameters: []string{"quorum", tokenOption, sessionParameter},
		fields:     []string{"quorum", tokenOption},
	}
	putForm = requestForm{
		parameters: []string{"ttl", "keep-ttl", "if-revision", "previous", "w", "quorum", "until", tokenOption, sessionParameter},
		fields:     []string{"value", "ttl", "keep-ttl", "if-revision", "w", "quorum", "until", tokenOption},
	}
	deleteForm = requestForm{
		parameters: []string{"if-revision", "previous", "w", "quorum", "until", tokenOption, sessionParameter},
		fields:     []string{"if-revision", "w", "quorum", "until", tokenOption},
	}
	postForm = requestForm{
		parameters: []string{"ttl", "keep-ttl", "if-revision", "w", "quorum", "until", tokenOption, sessionParameter},
		fields: []string{
			"add", "min", "max", "insert", "remove", "refresh", "lease", "wait", "leave", "touch",
			"ttl", "keep-ttl", "if-revision", "w", "quorum", "until", tokenOption,
		},
	}
	transactionForm = requestForm{
		parameters: []string{"w", "quorum", "until", tokenOption, sessionParameter},
		fields:     []string{"changes", "w", "quorum", "until", tokenOption},
	}
	readForm    = requestForm{parameters: getForm.parameters, fields: []string{"keys", "quorum", tokenOption}}
	releaseForm = requestForm{fields: []string{"streams"}}

	// Listings and watches parse their own queries.
	listingForm   = requestForm{fields: getForm.fields}
	watchForm     = requestForm{fields: []string{tokenOption}}
	watchKeysForm = requestForm{fields: []string{"keys", tokenOption}}
)

// caselessOptions lists the names that may be given in any letter case.
var caselessOptions = [...]string{tokenOption, "w", "quorum", "until", "ttl", "keep-ttl", "if-revision"}

// unsupportedConditionHeaders lists the conditional headers that are not supported for writes. If-Modified-Since and
// If-Range are absent because RFC 9110 gives them no meaning for writes.
var unsupportedConditionHeaders = [...]string{"If-Unmodified-Since", "If", "If-Revision", revisionHeader}

// requestOptions holds the value and the options of a request.
type requestOptions struct {
	form      *requestForm
	op        wire.Op
	value     jsonSpan
	token     jsonSpan // causal-metadata from the body
	tokens    []byte   // causal-metadata from the query
	cookie    bool     // session=cookie was given
	copies    core.WriteConcern
	hasCopies bool // w was given
	quorum    bool // a write must be committed by a quorum, and a read must be linearizable
	hasQuorum bool // quorum was given
	ttl       uint32
	keepTTL   bool
	cond      core.Condition
	revision  hlc.Time // if-revision, or zero
	previous  bool     // return the replaced value
	id        string   // the idempotency key, or ""
	deadline  int64    // see wire.Write
	hasUntil  bool     // until was given
	late      bool     // the deadline in the until option has passed
	problem   string   // the first error, or ""
}

func (opts *requestOptions) recordError(format string, args ...any) {
	if opts.problem == "" {
		opts.problem = fmt.Sprintf(format, args...)
	}
}

// findOption returns the element of known that name stands for, or "".
func (opts *requestOptions) findOption(known []string, name string) string {
	for _, option := range known {
		if name == option || strings.EqualFold(name, option) && slices.Contains(caselessOptions[:], option) {
			return option
		}
	}
	if opts.form == &getForm && slices.Contains(quorumSynonyms, name) {
		return "quorum"
	}
	return ""
}

// parseBodyField parses one top-level JSON field of a request body, unless that is specific to the request, like changes
// and keys. An option whose value is null counts as absent, except if-revision.
func (opts *requestOptions) parseBodyField(name []byte, value jsonSpan) {
	const longestQuoted = 100 * utf8.UTFMax
	name = name[:min(len(name), longestQuoted)] // a name can fill the body, and is copied below
	switch option := opts.findOption(opts.form.fields, string(name)); {
	case opts.problem != "":
	case option == "":
		opts.problem = opts.form.explainField(string(name))
	case option == "value":
		opts.value = value
		opts.checkDepth("value", value, maxValueDepth)
	case option == tokenOption && opts.token.text != nil:
		opts.recordError("causal-metadata is given twice")
	case option == tokenOption:
		opts.token = value
	case option == "if-revision": // a client that has got no revision must not write unconditionally
		opts.parseRevisionField(value)
	case value.isNull():
	case value.isString() && option != "ttl":
		opts.setOption(option, value.stringValue())
	default:
		opts.setOption(option, string(value.text))
	}
}

// maxValueDepth limits the nesting of a value that is written. Many JSON parsers recurse, and one value that is too deep
// for them would make a whole listing unreadable. Python's stops at 1,000 levels, less the depth of its caller.
const maxValueDepth = 500

// checkDepth records an error if the named field has more than limit levels.
func (opts *requestOptions) checkDepth(name string, value jsonSpan, limit int) {
	if value.depth > limit {
		opts.recordError("%s has %d levels of arrays and objects; the limit is %d. Store it as a string or as bytes", name, value.depth, limit)
	}
}

// parseQuery parses the query parameters of r.
func (opts *requestOptions) parseQuery(r *http.Request) {
	if r.URL.RawQuery == "" {
		return
	}
	parameters, problem := parseURLQuery(r)
	opts.problem = cmp.Or(opts.problem, problem)
	for name, texts := range parameters {
		option := opts.findOption(opts.form.parameters, name)
		if option == "" {
			opts.recordError("%s", opts.form.explainParameter(name))
			return
		}
		for _, text := range texts {
			opts.setOption(option, text)
		}
	}
}

// parseWriteHeaders parses the idempotency key and the condition of a write, and rejects unsupported conditional headers.
func (opts *requestOptions) parseWriteHeaders(header http.Header) {
	when, problem := parseWriteCondition(header)
	opts.cond = when
	opts.problem = cmp.Or(opts.problem, problem)
	if ids := header[idempotencyKeyHeader]; len(ids) > 0 {
		opts.setIdempotencyKey(ids)
	}
	if values := header[deadlineHeader]; len(values) > 0 {
		opts.setDeadline(values)
	}
	for _, name := range unsupportedConditionHeaders {
		if len(header[name]) > 0 {
			opts.recordError("The request header %s is not supported; use If-Match or If-None-Match, "+
				"or put if-revision in the query or the body. Nothing was written", name)
		}
	}
}

// parseQueryAndHeaders parses the query, headers and cookies of r, and sets the tokens, the write concern and
// the quorum of request. It must be called after the body has been parsed.
func (opts *requestOptions) parseQueryAndHeaders(e *engine, r *http.Request, request *core.Request, session *cookieSession) {
	opts.parseQuery(r)
	if opts.op.Writes() {
		opts.parseWriteHeaders(r.Header)
	}
	request.Tokens = opts.readTokens(e, r, session)
	if e.requireQuorum {
		opts.quorum, opts.hasCopies = true, opts.copies != core.CopiesOne
	}
	if opts.hasIgnoredKey() {
		opts.id = ""
	}
	request.Copies, request.Quorum = opts.copies, opts.quorum && !opts.op.Writes()
	if opts.isUnconditionalPutOrDelete() && !opts.quorum && !opts.hasCopies && opts.id == "" {
		request.Copies = core.CopiesDefault
	}
}

func (opts *requestOptions) isUnconditionalPutOrDelete() bool {
	return (opts.op == wire.OpPut || opts.op == wire.OpDelete) && !opts.cond.Asked && !opts.readsKey()
}

// hasIgnoredKey reports whether the request has a generated idempotency key, and requests a plain write with w=1 or
// w=local. The clients of release 0.7.0 send such requests, and the key would turn them into commands.
func (opts *requestOptions) hasIgnoredKey() bool {
	staysNearby := opts.hasCopies && (opts.copies == core.CopiesOne || opts.copies == core.CopiesLocal)
	return staysNearby && !opts.quorum && opts.isUnconditionalPutOrDelete() && strings.HasPrefix(opts.id, wire.GeneratedIDPrefix)
}

// impliesPlainChange reports whether r, which changes a counter or set, is how the clients of release 0.7.0 request a
// plain write: it has a deadline and names its cluster, but has neither an idempotency key nor quorum.
func (opts *requestOptions) impliesPlainChange(r *http.Request) bool {
	return opts.hasUntil && len(r.Header[clusterHeader]) > 0 && opts.id == "" && !opts.hasQuorum && !opts.quorum
}

// readTokens returns the tokens in the body, query, headers and cookies of r. It must be called after the body and the
// query have been parsed.
func (opts *requestOptions) readTokens(e *engine, r *http.Request, session *cookieSession) string {
	tokens, ok := causalTokensOfRequest(r, opts.token)
	if !ok {
		opts.recordError(wrongMetadataMessage)
	}
	session.wanted = opts.cookie
	session.readCookies(e, r, opts.token.isString())
	if !opts.token.isString() {
		tokens += string(opts.tokens) + session.commaPrefixedTokens()
	}
	return tokens
}

// readsKey reports whether a PUT or DELETE has an option, other than a header, that depends on the key's state. The
// response then reveals that state.
func (opts *requestOptions) readsKey() bool {
	return opts.keepTTL || opts.revision != 0 || opts.previous
}

// applyToWrite copies the options to write, which is a command unless it needs no quorum and its client has requested a
// plain write: with w=1, or with another write concern and quorum=false.
func (opts *requestOptions) applyToWrite(write *wire.Write) {
	write.ID = opts.id
	write.Deadline = opts.deadline
	asksForOne := opts.hasCopies && opts.copies == core.CopiesOne
	if opts.quorum && asksForOne {
		opts.recordError("quorum=true cannot be combined with w=1, which writes without a quorum; omit one of them")
	}
	asksForPlain := asksForOne || opts.hasCopies && opts.hasQuorum
	write.Alone = asksForPlain && !opts.quorum && !write.NeedsQuorum()
}

// validateOrSendError reports whether the options are valid and the request's deadline has not passed. If not, it
// writes the error response.
func (opts *requestOptions) validateOrSendError(w http.ResponseWriter, r *http.Request) bool {
	switch {
	case opts.problem != "":
		writeError(w, r, http.StatusBadRequest, opts.problem)
	case opts.late:
		writeUnavailable(w, r, "The until deadline has passed on this node's clock; nothing was written")
	default:
		return true
	}
	return false
}

const (
	idempotencyKeyHeader    = "Idempotency-Key"
	maxIdempotencyKeyLength = 255
)

func (opts *requestOptions) setIdempotencyKey(ids []string) {
	id := ids[0]
	if len(id) >= 2 && id[0] == '"' && id[len(id)-1] == '"' {
		id = id[1 : len(id)-1]
	}
	switch {
	case len(ids) > 1:
		opts.recordError("Idempotency-Key is given %d times; send it once", len(ids))
	case strings.ContainsFunc(id, func(c rune) bool { return c < ' ' || c > '~' }):
		opts.recordError("Idempotency-Key is %.100q; printable ASCII characters are expected", id)
	case id == "" || len(id) > maxIdempotencyKeyLength:
		opts.recordError("Idempotency-Key has %d characters; 1 to %d are expected", len(id), maxIdempotencyKeyLength)
	default:
		opts.id = id
	}
}

// setOption parses and stores an option that the request's form has.
func (opts *requestOptions) setOption(option, text string) {
	switch option {
	case tokenOption:
		opts.tokens = append(append(opts.tokens, ','), text...)
	case sessionParameter:
		opts.cookie = true
		if text != sessionAsCookie {
			opts.recordError("session is %.100q; cookie is expected", text)
		}
	case "w":
		opts.setWriteConcern(text)
	case "quorum":
		if opts.form == &getForm {
			opts.setReadLevel(text)
		} else {
			opts.setQuorum(text)
		}
	case "until":
		opts.checkDeadline(text)
	case "if-revision":
		opts.setRevision(text)
	case "ttl":
		opts.setTTL(text)
	case "keep-ttl":
		opts.setSwitch(&opts.keepTTL, option, text)
	case "previous":
		opts.setSwitch(&opts.previous, option, text)
	}
}

func (opts *requestOptions) setWriteConcern(text string) {
	copies, known := map[string]core.WriteConcern{"1": core.CopiesOne, "local": core.CopiesLocal, "majority": core.CopiesMajority, "all": core.CopiesAll}[strings.ToLower(text)]
	switch {
	case !known:
		opts.recordError("Write concern w is not 1, local, majority or all")
	case opts.hasCopies && opts.copies != copies:
		opts.recordError("Write concern w is given twice")
	}
	opts.copies, opts.hasCopies = copies, true
}

func (opts *requestOptions) setQuorum(text string) {
	required := strings.EqualFold(text, "true")
	switch {
	case !required && !strings.EqualFold(text, "false"):
		opts.recordError("quorum must be true or false, got %.100q", text)
	case opts.hasQuorum && opts.quorum != required:
		opts.recordError("quorum is given twice, as both true and false")
	}
	opts.quorum, opts.hasQuorum = required, true
}

// checkDeadline parses the "until" option, the deadline of a write, and records whether it has passed. The deadline
// protects against a request that is delayed for a long time, for example by a network fault, while its client gives up
// and sends newer writes. Applying the delayed write would overwrite those.
func (opts *requestOptions) checkDeadline(text string) {
	until, err := time.Parse(time.RFC3339, text)
	if err != nil {
		opts.recordError("until is %.100q; a time such as 2026-01-31T12:00:00Z is expected", text)
	}
	opts.hasUntil = true
	opts.late = opts.late || time.Now().After(until)
}

// setSwitch sets *on if text turns the named option on, which it does even if it is empty.
func (opts *requestOptions) setSwitch(on *bool, name, text string) {
	switch strings.ToLower(text) {
	case "true", "1", "yes", "on", "":
		*on = true
	case "false", "0", "no", "off":
	default:
		opts.recordError("%s must be true or false, got %.100q", name, text)
	}
}

func (opts *requestOptions) setTTL(text string) {
	n, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || n < 1 || n > math.MaxUint32 || n != math.Trunc(n):
		opts.recordError("ttl is %s; a whole number of seconds from 1 to %d is expected", cmp.Or(fmt.Sprintf("%.100s", text), "empty"), uint32(MaxTTL/time.Second))
	case opts.ttl != 0 && opts.ttl != uint32(n):
		opts.recordError("ttl is given twice: %d and %d", opts.ttl, uint32(n))
	default:
		opts.ttl = uint32(n)
	}
}
