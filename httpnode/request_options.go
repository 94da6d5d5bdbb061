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
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Silently ignoring a write option is dangerous: a client could rely on a lock that two clients hold, on replicas
// that do not exist, or on an expiry that never happens. So supported options are recognized in both the body and the
// query, in any spelling, and known options of other stores are rejected. All other names are ignored, because
// clients send many unrelated fields.

// optionKind classifies the name of a body member or query parameter.
type optionKind uint8

const (
	optUnknown      optionKind = iota // safe to ignore
	optMetadata                       // causal-metadata
	optWriteConcern                   // w
	optUntil                          // until
	optTTL                            // ttl
	optCondition                      // another store's name for a condition
	optForeignW                       // another store's name for w
	optForeignTTL                     // another store's name for ttl
)

// optionKinds maps normalized option names to their kinds. It includes names from other stores only if they are
// unambiguous.
var optionKinds = map[string]optionKind{
	"causalmetadata": optMetadata, "w": optWriteConcern, "ttl": optTTL, "until": optUntil,

	"nx": optCondition, "xx": optCondition, "cas": optCondition, "acquire": optCondition,
	"ifabsent": optCondition, "ifnotexists": optCondition, "ifnotexist": optCondition, "putifabsent": optCondition, "onlyifabsent": optCondition,
	"ifexists": optCondition, "ifpresent": optCondition, "ifmatch": optCondition, "ifnonematch": optCondition, "ifunmodifiedsince": optCondition,
	"ifeq": optCondition, "ifversion": optCondition, "ifgenerationmatch": optCondition, "ifseqno": optCondition,
	"prevexist": optCondition, "prevvalue": optCondition, "previndex": optCondition, "conditionexpression": optCondition,
	"ifvalue": optCondition, "iflease": optCondition,

	"writeconcern": optForeignW, "durability": optForeignW, "consistency": optForeignW, "quorum": optForeignW, "acks": optForeignW, "dw": optForeignW, "pw": optForeignW,

	"ex": optForeignTTL, "px": optForeignTTL, "exat": optForeignTTL, "pxat": optForeignTTL, "pttl": optForeignTTL, "ttlms": optForeignTTL, "ttlseconds": optForeignTTL, "timetolive": optForeignTTL,
	"expire": optForeignTTL, "expires": optForeignTTL, "expiresat": optForeignTTL, "expireat": optForeignTTL, "expiresin": optForeignTTL, "expirein": optForeignTTL,
	"expiry": optForeignTTL, "expiration": optForeignTTL, "expirationttl": optForeignTTL,
}

// maxOptionName is the length of the longest name in optionKinds.
const maxOptionName = len("conditionexpression")

// otherConditions lists the conditional headers that are not supported for writes. If-Modified-Since and If-Range are
// absent because RFC 9110 gives them no meaning for writes.
var otherConditions = [...]string{"If-Unmodified-Since", "If"}

func optionKindOf[text string | []byte](name text) optionKind {
	var buf [maxOptionName]byte
	return optionKinds[string(normalizeName(name, &buf))]
}

// normalizeName converts name to lower case and removes hyphens and underscores. It returns nil if the result is too
// long to be in optionKinds.
func normalizeName[text string | []byte](name text, buf *[maxOptionName]byte) []byte {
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
	value     span
	token     span   // causal-metadata from the body
	tokens    []byte // causal-metadata from the query
	cookie    bool   // session=cookie was given
	copies    core.Copies
	hasCopies bool // w was given
	ttl       uint32
	cond      core.Condition
	id        string // the idempotency key, or ""
	late      bool   // until has passed
	problem   string // the first error, or ""
}

func (t *requestOptions) reject(format string, args ...any) {
	if t.problem == "" {
		t.problem = fmt.Sprintf(format, args...)
	}
}

// member parses a member of the body. It ignores options that are null, and options of other stores that are false.
func (t *requestOptions) member(name []byte, value span) {
	if string(name) == "value" {
		t.value = value
		return
	}
	switch m := optionKindOf(name); {
	case m == optUnknown:
	case m == optMetadata && t.token.text != nil:
		t.reject("causal-metadata is given twice")
	case m == optMetadata:
		t.token = value
	case value.isNull(), m > optTTL && string(value.text) == "false":
	case (m == optWriteConcern || m == optUntil) && value.isString():
		t.set(m, string(name), value.str())
	default:
		t.set(m, string(name), string(value.text))
	}
}

// query parses the query parameters. A write with a malformed query is rejected, because the query may contain
// options.
func (t *requestOptions) query(raw string) {
	parameters, err := url.ParseQuery(raw)
	if err != nil && t.op.Writes() {
		t.reject("The query is malformed, and may contain a write concern")
	}
	t.cookie = parameters.Get(sessionParameter) == sessionAsCookie
	for name, texts := range parameters {
		m := optionKindOf(name)
		if m == optUnknown && t.op == wire.OpChange && name != sessionParameter { // it may be a bound that belongs in the body
			t.reject("%.100q is not a parameter of a POST; the parameters are w, until, ttl, causal-metadata and session", name)
		}
		for _, text := range texts {
			if m == optMetadata {
				t.tokens = append(append(t.tokens, ','), text...)
			} else {
				t.set(m, name, text)
			}
		}
	}
}

// headers parses the idempotency key and the condition of a write, and rejects unsupported conditional headers.
func (t *requestOptions) headers(header http.Header) {
	if t.op.Writes() {
		when, problem := conditionOf(header)
		if t.cond = when; problem != "" {
			t.reject("%s", problem)
		}
		if ids := header[idempotencyKey]; len(ids) > 0 {
			t.setID(ids)
		}
	}
	for _, name := range otherConditions {
		if len(header[name]) > 0 {
			t.set(optCondition, name, "")
		}
	}
}

// complete parses the query, headers and cookies, and sets the request's Tokens and Copies.
func (t *requestOptions) complete(e *engine, r *http.Request, request *core.Request, session *cookieSession) {
	if r.URL.RawQuery != "" {
		t.query(r.URL.RawQuery)
	}
	t.headers(r.Header)
	var ok bool
	if request.Tokens, ok = requestTokens(r, t.token); !ok {
		t.reject(wrongMetadata)
	}
	session.wanted = t.cookie
	session.read(e, r, t.token.text != nil)
	if t.token.text == nil {
		request.Tokens += string(t.tokens) + session.tokens()
	}
	request.Copies = t.copies
}

// apply sets the idempotency key of a write, and sets Alone if the client requested w=1 and the write needs no
// quorum. If it does need one, w=1 with an idempotency key is an error. Without a key, w=1 is only a lower bound, as
// for a conditional PUT.
func (t *requestOptions) apply(write *wire.Write) {
	write.ID = t.id
	if !t.hasCopies || t.copies != core.CopiesOne || t.problem != "" {
		return
	}
	if write.Alone = !write.NeedsQuorum(); !write.Alone && t.id != "" {
		t.reject("w=1 can be combined with an Idempotency-Key only in an unconditional PUT or DELETE; this write needs a quorum, so omit w")
	}
}

// check reports whether the request is valid and in time. If not, it writes the error response.
func (t *requestOptions) check(w http.ResponseWriter, r *http.Request) bool {
	switch {
	case t.problem != "":
		fail(w, r, http.StatusBadRequest, t.problem)
	case t.late:
		unavailable(w, r, "The until deadline has passed on this node's clock; nothing was written")
	default:
		return true
	}
	return false
}

const (
	idempotencyKey = "Idempotency-Key"
	maxIDLength    = 255
)

func (t *requestOptions) setID(ids []string) {
	id := ids[0]
	if len(id) >= 2 && id[0] == '"' && id[len(id)-1] == '"' {
		id = id[1 : len(id)-1]
	}
	switch {
	case len(ids) > 1:
		t.reject("Idempotency-Key is given %d times; send it once", len(ids))
	case strings.ContainsFunc(id, func(c rune) bool { return c < ' ' || c > '~' }):
		t.reject("Idempotency-Key is %.100q; printable ASCII characters are expected", id)
	case id == "" || len(id) > maxIDLength:
		t.reject("Idempotency-Key has %d characters; 1 to %d are expected", len(id), maxIDLength)
	default:
		t.id = id
	}
}

// set applies a write option. Reads ignore these options.
func (t *requestOptions) set(m optionKind, name, text string) {
	switch {
	case !t.op.Writes():
	case m == optWriteConcern:
		t.setCopies(text)
	case m == optUntil:
		t.setUntil(text)
	case m == optCondition:
		t.reject("%.100s is not supported; use the header If-Match or If-None-Match for a conditional write. Nothing was written", name)
	case m == optForeignW:
		t.reject("%.100s is not supported; use w=majority or w=all to wait for more replicas. Nothing was written", name)
	case t.op == wire.OpDelete:
	case m == optTTL:
		t.setTTL(text)
	case m == optForeignTTL:
		t.reject("%.100s is not supported; use ttl to set a time to live in seconds. Nothing was written", name)
	}
}

func (t *requestOptions) setCopies(text string) {
	copies, known := map[string]core.Copies{"1": core.CopiesOne, "majority": core.CopiesMajority, "all": core.CopiesAll}[strings.ToLower(text)]
	switch {
	case !known:
		t.reject("Write concern w is not 1, majority or all")
	case t.hasCopies && t.copies != copies:
		t.reject("Write concern w is given twice")
	}
	t.copies, t.hasCopies = copies, true
}

// setUntil checks the deadline of a write. A request can be delayed for a long time, for example by a broken link,
// while its client moves on. Applying it late would undo newer writes.
func (t *requestOptions) setUntil(text string) {
	until, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.reject("until is %.100q; a time such as 2026-01-31T12:00:00Z is expected", text)
	}
	t.late = t.late || time.Now().After(until)
}

func (t *requestOptions) setTTL(text string) {
	n, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || n < 1 || n > math.MaxUint32 || n != math.Trunc(n):
		t.reject("ttl is %s; a whole number of seconds from 1 to %d is expected", cmp.Or(fmt.Sprintf("%.100s", text), "empty"), uint32(MaxTTL/time.Second))
	case t.ttl != 0 && t.ttl != uint32(n):
		t.reject("ttl is given twice: %d and %d", t.ttl, uint32(n))
	default:
		t.ttl = uint32(n)
	}
}
