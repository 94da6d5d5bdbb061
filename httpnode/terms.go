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

// A client that asks for more than it gets must be told, or it trusts in a lock that two have, in copies that are not there, or
// in the end of a session that stays. So what the store understands counts in the body and in the query, however its name is
// spelled, and what it does not have is refused. Other names are ignored: clients send all kinds of things.

// optionKind is what the name of a member or of a parameter asks for.
type optionKind uint8

const (
	optUnknown      optionKind = iota // that the store could fail to do
	optMetadata                       // an answer that has what the client has seen
	optWriteConcern                   // more replicas before the answer
	optUntil                          // that it is written by a time, or never
	optTTL                            // an end of the key
	optCondition                      // a write only if something holds
	optForeignW                       // what another store calls replicas
	optForeignTTL                     // what another store calls lifetime
)

// optionKinds has the names in lower case, without hyphens and underscores. Of other stores it has those that mean nothing else.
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

// maxOptionName is the length of the longest name in meanings.
const maxOptionName = len("conditionexpression")

// otherConditions are headers that forbid a write unless something holds that this store does not know. RFC 9110 gives If-Modified-Since
// and If-Range no meaning for writes.
var otherConditions = [...]string{"If-Unmodified-Since", "If"}

func optionKindOf[text string | []byte](name text) optionKind {
	var buf [maxOptionName]byte
	return optionKinds[string(normalizeName(name, &buf))]
}

// normalizeName writes a name as meanings has it; nil: it is too long to be there.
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

// requestOptions are the value of a request on a key, and what it asks for beside that.
type requestOptions struct {
	op        wire.Op
	value     span
	token     span   // what the client has seen, as the body says it
	tokens    []byte // and as the query does
	cookie    bool   // the client wants to keep it as a cookie
	copies    core.Copies
	hasCopies bool // copies is given
	ttl       uint32
	cond      core.Condition
	id        string // of a write; "": none
	late      bool   // its time is over
	problem   string // the first one; "": none
}

func (t *requestOptions) reject(format string, args ...any) {
	if t.problem == "" {
		t.problem = fmt.Sprintf(format, args...)
	}
}

// member takes a member of the body. One that is null asks for nothing, and neither does a condition that is false.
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

// query takes the parameters. A write whose query cannot be read is refused, since nobody knows what it asks for.
func (t *requestOptions) query(raw string) {
	parameters, err := url.ParseQuery(raw)
	if err != nil && t.op.Writes() {
		t.reject("Query cannot be read: it may ask for a write concern")
	}
	t.cookie = parameters.Get(sessionParameter) == sessionAsCookie
	for name, texts := range parameters {
		m := optionKindOf(name)
		if m == optUnknown && t.op == wire.OpChange && name != sessionParameter { // it may be a bound that belongs into the body
			t.reject("%.100q is no parameter of a POST: there are w, until, ttl, causal-metadata and session", name)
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

// headers takes the id of a write and what the value of its key is to be, and refuses other conditions of writes.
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

// complete takes all that stands outside the body, and gives the request its tokens and its copies.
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

// apply gives a write its id, and has it made alone if the client has asked for that. Without an id w=1 is the least that a client
// takes, as for a conditional PUT.
func (t *requestOptions) apply(write *wire.Write) {
	write.ID = t.id
	if !t.hasCopies || t.copies != core.CopiesOne || t.problem != "" {
		return
	}
	if write.Alone = !write.NeedsQuorum(); !write.Alone && t.id != "" {
		t.reject("w=1 goes with an Idempotency-Key only in a PUT or DELETE without a condition; this write needs a quorum, so leave w out")
	}
}

// check tells whether the request can be made; if not it answers.
func (t *requestOptions) check(w http.ResponseWriter, r *http.Request) bool {
	switch {
	case t.problem != "":
		fail(w, r, http.StatusBadRequest, t.problem)
	case t.late:
		unavailable(w, r, "It is later than until, by the clock of this node; nothing was written")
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
		t.reject("Idempotency-Key is given %d times; a write has one id", len(ids))
	case strings.ContainsFunc(id, func(c rune) bool { return c < ' ' || c > '~' }):
		t.reject("Idempotency-Key is %.100q; printable ASCII characters are expected", id)
	case id == "" || len(id) > maxIDLength:
		t.reject("Idempotency-Key has %d characters; 1 to %d are expected", len(id), maxIDLength)
	default:
		t.id = id
	}
}

// set notes what a write is to have. Reads have none of it.
func (t *requestOptions) set(m optionKind, name, text string) {
	switch {
	case !t.op.Writes():
	case m == optWriteConcern:
		t.setCopies(text)
	case m == optUntil:
		t.setUntil(text)
	case m == optCondition:
		t.reject("%.100s has no meaning here; the headers If-Match and If-None-Match make a write depend on the value of its key. Nothing was written", name)
	case m == optForeignW:
		t.reject("%.100s has no meaning here; w=majority or w=all waits for more replicas. Nothing was written", name)
	case t.op == wire.OpDelete:
	case m == optTTL:
		t.setTTL(text)
	case m == optForeignTTL:
		t.reject("%.100s has no meaning here; ttl says after how many seconds the key is deleted. Nothing was written", name)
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

// setUntil has a write made now or never. A request can lie on the way for long, as behind a broken link, and its client has gone on
// meanwhile: made late, it would undo what was written since.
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
