package httpnode

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Silently ignoring a write option is dangerous: a client could wrongly believe that it holds a lock, that its write
// was replicated, or that its key will expire. So supported options are recognized in both the body and the query, in
// any spelling, and known options of other databases are rejected. All other names are ignored, because clients send
// many unrelated fields.

// optionKind classifies the name of a body field or query parameter.
type optionKind uint8

const (
	optUnknown      optionKind = iota // safe to ignore
	optMetadata                       // causal-metadata
	optWriteConcern                   // w
	optUntil                          // until
	optQuorum                         // quorum
	optRevision                       // if-revision
	optTTL                            // ttl
	optKeepTTL                        // keep-ttl
	optCondition                      // another store's name for a condition
	optForeignW                       // another store's name for the write concern
	optForeignTTL                     // another store's name for ttl
)

// optionKinds maps normalized names of request options to their kinds. It includes the option names of other databases,
// such as Redis, only if their meaning is unambiguous.
var optionKinds = map[string]optionKind{
	"causalmetadata": optMetadata, "w": optWriteConcern, "ttl": optTTL, "keepttl": optKeepTTL, "until": optUntil, "quorum": optQuorum,
	"ifrevision": optRevision,

	"nx": optCondition, "xx": optCondition, "cas": optCondition, "acquire": optCondition,
	"ifabsent": optCondition, "ifnotexists": optCondition, "ifnotexist": optCondition, "putifabsent": optCondition, "onlyifabsent": optCondition,
	"ifexists": optCondition, "ifpresent": optCondition, "ifmatch": optCondition, "ifnonematch": optCondition, "ifunmodifiedsince": optCondition,
	"ifeq": optCondition, "ifversion": optCondition, "ifgenerationmatch": optCondition, "ifseqno": optCondition,
	"prevexist": optCondition, "prevvalue": optCondition, "previndex": optCondition, "conditionexpression": optCondition,
	"ifvalue": optCondition, "iflease": optCondition,

	"writeconcern": optForeignW, "durability": optForeignW, "consistency": optForeignW, "acks": optForeignW, "dw": optForeignW, "pw": optForeignW,

	"ex": optForeignTTL, "px": optForeignTTL, "exat": optForeignTTL, "pxat": optForeignTTL, "pttl": optForeignTTL, "ttlms": optForeignTTL, "ttlseconds": optForeignTTL, "timetolive": optForeignTTL,
	"expire": optForeignTTL, "expires": optForeignTTL, "expiresat": optForeignTTL, "expireat": optForeignTTL, "expiresin": optForeignTTL, "expirein": optForeignTTL,
	"expiry": optForeignTTL, "expiration": optForeignTTL, "expirationttl": optForeignTTL,
	"pexpire": optForeignTTL, "pexpireat": optForeignTTL, "pexpiretime": optForeignTTL,
}

// maxOptionName is the length of the longest name in optionKinds.
const maxOptionName = len("conditionexpression")

// unsupportedConditionHeaders lists the conditional headers that are not supported for writes. If-Modified-Since and
// If-Range are absent because RFC 9110 gives them no meaning for writes.
var unsupportedConditionHeaders = [...]string{"If-Unmodified-Since", "If"}

func optionKindOf[text string | []byte](name text) optionKind {
	var buf [maxOptionName]byte
	return optionKinds[string(normalizeOptionName(name, &buf))]
}

// normalizeOptionName converts name to lower case and removes hyphens and underscores. It returns nil if the result is
// too long to be in optionKinds.
func normalizeOptionName[text string | []byte](name text, buf *[maxOptionName]byte) []byte {
	n := 0
	for i := range len(name) {
		c := name[i]
		switch {
		case c == '-' || c == '_':
			continue
		case n == len(buf):
			return nil
		case c >= 'A' && c <= 'Z':
			c += 'a' - 'A'
		}
		buf[n] = c
		n++
	}
	return buf[:n]
}

// requestOptions holds the value and the options of a request on a key.
type requestOptions struct {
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

// parseBodyField parses one top-level JSON field of a request body. It ignores an option whose value is null, except
// if-revision, and an option of another database whose value is false.
func (opts *requestOptions) parseBodyField(name []byte, value jsonSpan) {
	if string(name) == "value" {
		opts.value = value
		return
	}
	switch m := optionKindOf(name); {
	case m == optUnknown && opts.op.Writes():
	case m == optMetadata && opts.token.text != nil:
		opts.recordError("causal-metadata is given twice")
	case m == optMetadata:
		opts.token = value
	case m == optRevision && opts.op.Writes(): // a client that has got no revision must not write unconditionally
		opts.parseRevisionField(value)
	case value.isNull(), m > optTTL && string(value.text) == "false":
	case (m == optWriteConcern || m == optUntil || m == optQuorum || m == optKeepTTL || !opts.op.Writes()) && value.isString():
		opts.setOption(m, string(name), value.stringValue())
	default:
		opts.setOption(m, string(name), string(value.text))
	}
}

// parseQuery parses the query parameters. A write with a malformed query is rejected, because the query may contain
// options.
func (opts *requestOptions) parseQuery(raw string) {
	parameters, err := url.ParseQuery(raw)
	if err != nil && opts.op.Writes() {
		opts.recordError("The query is malformed, and may contain a write concern")
	} else if err != nil {
		opts.findQuorumInMalformedQuery(raw)
	}
	opts.cookie = parameters.Get(sessionParameter) == sessionAsCookie
	opts.previous = opts.op.Writes() && asksForPrevious(raw, parameters)
	for name, texts := range parameters {
		m := optionKindOf(name)
		if m == optUnknown && opts.op == wire.OpChange && name != sessionParameter { // it may be a bound that belongs in the body
			opts.recordError("%.100q is not a parameter of a POST; the parameters are w, quorum, until, ttl, if-revision, "+
				"causal-metadata and session", name)
		}
		for _, text := range texts {
			if m == optMetadata {
				opts.tokens = append(append(opts.tokens, ','), text...)
			} else {
				opts.setOption(m, name, text)
			}
		}
	}
}

// asksForPrevious reports whether a query requests the replaced value. Applications use "previous" for other purposes
// too, so a body field and any other value are ignored, even an empty one after "=".
func asksForPrevious(raw string, parameters url.Values) bool {
	switch strings.ToLower(parameters.Get("previous")) {
	case "true", "t", "1", "yes", "y", "on":
		return true
	case "":
		return parameters.Has("previous") && strings.Contains("&"+raw+"&", "&previous&")
	default:
		return false
	}
}

// parseHeaders parses the idempotency key and the condition of a write, and rejects unsupported conditional headers.
func (opts *requestOptions) parseHeaders(header http.Header) {
	if opts.op.Writes() {
		when, problem := parseWriteCondition(header)
		opts.cond = when
		if problem != "" {
			opts.recordError("%s", problem)
		}
		if ids := header[idempotencyKeyHeader]; len(ids) > 0 {
			opts.setIdempotencyKey(ids)
		}
		if values := header[deadlineHeader]; len(values) > 0 {
			opts.setDeadline(values)
		}
		for _, name := range [...]string{"If-Revision", revisionHeader} {
			if len(header[name]) > 0 {
				opts.recordError("The request header %s is not supported; put if-revision in the query or the body. Nothing was written", name)
			}
		}
	}
	for _, name := range unsupportedConditionHeaders {
		if len(header[name]) > 0 {
			opts.setOption(optCondition, name, "")
		}
	}
}

// parseQueryAndHeaders parses the query, headers and cookies of r, and sets the tokens, the write concern and
// the quorum of request. It must be called after the body has been parsed.
func (opts *requestOptions) parseQueryAndHeaders(e *engine, r *http.Request, request *core.Request, session *cookieSession) {
	if r.URL.RawQuery != "" {
		opts.parseQuery(r.URL.RawQuery)
	}
	opts.parseHeaders(r.Header)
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

// setOption parses and stores one option, or records an error if it is not supported.
func (opts *requestOptions) setOption(kind optionKind, name, text string) {
	switch {
	case !opts.op.Writes():
		opts.setReadOption(name, text)
	case kind == optWriteConcern:
		opts.setWriteConcern(text)
	case kind == optQuorum:
		opts.setQuorum(text)
	case kind == optUntil:
		opts.checkDeadline(text)
	case kind == optRevision:
		opts.setRevision(text)
	case kind == optCondition:
		opts.recordError("%.100s is not supported; use the header If-Match or If-None-Match, or if-revision, for a conditional write, "+
			"and previous=true for the replaced value. Nothing was written", name)
	case kind == optForeignW:
		opts.recordError("%.100s is not supported; use quorum=true for a linearizable write, or w=majority or w=all to wait for more replicas. Nothing was written", name)
	case opts.op == wire.OpDelete:
	case kind == optTTL:
		opts.setTTL(text)
	case kind == optKeepTTL:
		opts.setKeepTTL(text)
	case kind == optForeignTTL:
		opts.recordError("%.100s is not supported; use ttl to set a time to live in seconds. Nothing was written", name)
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

// setKeepTTL accepts all the usual spellings of a switch, because release 0.5.0 served writes with any value.
func (opts *requestOptions) setKeepTTL(text string) {
	switch strings.ToLower(text) {
	case "true", "1", "yes", "on", "":
		opts.keepTTL = true
	case "false", "0", "no", "off":
	default:
		opts.recordError("keep-ttl must be true or false, got %.100q", text)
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
