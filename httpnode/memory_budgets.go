package httpnode

import (
	"bytes"
	"math"
	"net/http"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// memoryBudgets limits the memory that concurrent requests use, with one budget for each stage of a request. Two rules
// prevent deadlocks: a request reserves memory for its raw body (bodies) before memory for decoding it (decoded), and
// it waits for a budget only while it holds no memory from that budget.
type memoryBudgets struct {
	bodies  budget.Budget // request bodies, from their first bytes until they are decoded
	decoded budget.Budget // decoded requests, from before the JSON scan until the response is written
	// responses limits the memory of values copied into responses, and of large request headers. That memory is already
	// allocated when it is counted, so requests never wait for this budget.
	responses budget.Budget
	// events limits the memory of watch events that are being sent. It is a separate budget so that watchers cannot
	// block other requests.
	events budget.Budget
	// firstReads is for quorum reads whose size is not known yet. Most are small, so they take nothing from responses.
	firstReads budget.Budget
}

const (
	// maxBodiesBytes limits the total memory, in bytes, of all request bodies that are being read.
	maxBodiesBytes = 256 << 20
	// memoryTimeout is how long a request waits for free memory in a budget before it gets a 503.
	memoryTimeout = 5 * time.Second
)

func (b *memoryBudgets) setLimits(c *Config) {
	least := 8 * int64(c.MaxValueSize)
	b.bodies.Limit = max(c.capToFractionOfMaxMemory(maxBodiesBytes), least)
	b.responses.Limit = max(c.capToFractionOfMaxMemory(math.MaxInt64), least)
	b.decoded.Limit = b.responses.Limit
	b.events.Limit = b.responses.Limit
	b.firstReads.Limit = b.responses.Limit
}

// replyBudget returns core.Config.MaxReplyBytes for a node with a memory limit. Replies can be so large that the
// garbage collector cannot make room for them in time. A small node has none to spare.
func replyBudget(c *Config) int {
	const smallNode = 96 << 20
	share := (max(c.MaxMemory, smallNode) - smallNode) / 5
	return max(int(min(share, math.MaxInt32)), 8*c.MaxValueSize)
}

// prioritize lets the requests for which isOperator returns true proceed although clients have exhausted the budgets.
func (b *memoryBudgets) prioritize(isOperator func(*http.Request) bool) {
	hasPriority := func(request any) bool {
		r, _ := request.(*http.Request)
		return r != nil && isOperator(r)
	}
	b.bodies.HasPriority = hasPriority
	b.decoded.HasPriority = hasPriority
	b.responses.HasPriority = hasPriority
}

// A parsed request header takes about headerFieldBytes bytes of memory for each field name. A request with at most
// maxFreeHeaderFields names reserves no memory for them.
const (
	headerFieldBytes    = 128
	maxFreeHeaderFields = budget.ConnectionMemory / headerFieldBytes
)

// reserveMemoryForHeaders is middleware for requests with very many header fields. It reserves memory for the fields
// until the request completes, and responds with 503 if the budget is exhausted.
func (b *memoryBudgets) reserveMemoryForHeaders(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.Header) > maxFreeHeaderFields {
			memory := b.responses.NewReservation()
			defer memory.Release()
			if !memory.TryGrow(budget.BytesToReserve(headerFieldBytes * len(r.Header))) {
				writeBodyError(w, r, errBodyBusy)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// memoryEstimator estimates the memory that one kind of request needs in addition to its body.
type memoryEstimator struct {
	perByte    int // bytes of memory for each byte of the request's values
	perElement int // bytes of memory for each set element in the request
}

var (
	// A plain request, such as a PUT, holds two copies of its value: the decoded value, and the log record or peer
	// message that carries it.
	plainRequestEstimator = memoryEstimator{perByte: 2}
	// A POST, a transaction or an idempotent write needs more copies: its values are also encoded for the state machine
	// and for the node that owns the key, and copied into a transaction intent or a lease. Each set element takes one
	// slice header in this package and another in the state machine.
	changeEstimator = memoryEstimator{perByte: 5, perElement: 64}
)

// memberNameBytes is the memory that the JSON scanner needs for each member name in order to detect duplicates.
const memberNameBytes = 16

// nestingBytes is the memory that scanning a JSON value, or comparing it with another, needs for each level of nesting.
const nestingBytes = 64

// estimateBody returns an upper bound for the memory needed to decode the JSON body text, without parsing it.
// Punctuation inside strings inflates the bound, so callers shrink their reservation after parsing.
func (estimator memoryEstimator) estimateBody(text []byte) int64 {
	if len(text) <= budget.ConnectionMemory/(changeEstimator.perByte+changeEstimator.perElement) {
		return 0
	}
	size := int64(estimator.perByte)*int64(len(text)) + memberNameBytes*int64(bytes.Count(text, []byte(":")))
	size += int64(estimator.perElement) * int64(bytes.Count(text, []byte(",")))
	size += nestingBytes * int64(min(maxNesting, bytes.Count(text, []byte("["))+bytes.Count(text, []byte("{"))))
	return budget.BytesToReserve(int(min(size, math.MaxInt)))
}

// estimateRequest returns the number of bytes to reserve for a decoded request.
func (estimator memoryEstimator) estimateRequest(req *keyRequest) int64 {
	size := len(req.request.Tokens) + estimator.perByte*max(len(req.request.Value), changesSize(req.Changes))
	for i := range req.Changes {
		size += estimator.perElement * (len(req.Changes[i].Insert) + len(req.Changes[i].Remove))
	}
	return budget.BytesToReserve(size)
}

// changesSize returns the total size in bytes of the values and set elements of changes.
func changesSize(changes []wire.Change) (size int) {
	for i := range changes {
		c := &changes[i]
		size += len(c.Value)
		for _, elements := range [...][][]byte{c.Insert, c.Remove} {
			for _, e := range elements {
				size += len(e) + len(",")
			}
		}
	}
	return size
}
