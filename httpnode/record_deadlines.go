package httpnode

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A client learns the cluster's time from timeHeader, and advances it by its monotonic clock. The deadlines of its
// writes and the ends of its idempotency streams are in that time (SPEC §23).

const (
	timeHeader     = "Sequitur-Time" // in the list of nodes, and in the response to a late write
	deadlineHeader = "Sequitur-Deadline"
	releasePath    = "/sequitur/release"

	maxReleaseBodyBytes = wire.MaxReleases * (maxIdempotencyKeyLength + 128)
)

var releaseEstimator = memoryEstimator{perByte: 8, perElement: 64}

// deadlineTime returns the value of timeHeader for the list of nodes.
func (e *engine) deadlineTime() string {
	text := "unknown"
	if e.err() != nil {
		return text
	}
	e.inspectMachine(func(m stateMachine) {
		if millis, ok := m.DeadlineTime(); ok {
			text = strconv.FormatInt(millis, 10)
		}
	})
	return text
}

// parseDeadline parses the values of deadlineHeader, of which there must be one.
func (opts *requestOptions) parseDeadline(values []string) {
	text := strings.Join(values, ",")
	millis, err := strconv.ParseInt(text, 10, 64)
	if err != nil || millis < 1 || millis > wire.MaxDeadline {
		opts.recordError("%s is %.100q; one time in Unix milliseconds is expected, as in the header %s", deadlineHeader, text, timeHeader)
	}
	opts.deadline = millis
}

// setDeadline is parseDeadline for a write, whose idempotency key has been parsed.
func (opts *requestOptions) setDeadline(values []string) {
	if hidden.StreamCallOf(opts.id).End == 0 {
		opts.recordError("%s needs an Idempotency-Key of the form %sNAME-END.N; use until= for other writes",
			deadlineHeader, wire.StreamIDPrefix)
	}
	opts.parseDeadline(values)
}

// serveRelease lets the records of idempotency streams expire early. Only its client knows the name of a stream, so this
// needs no permission for particular keys.
func (k *keyHandler) serveRelease(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	req := keyRequest{memory: k.decoded.NewReservation()}
	defer req.memory.Release()
	if !k.parseRelease(w, r, &req) {
		return
	}
	c := k.engine.pool.newCall()
	defer c.release()
	k.engine.submit(r.Context(), c, core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &req.Write)})
	if c.response.Status != wire.StatusAnswered {
		k.writeRejection(w, r, wire.OpChange, c)
		return
	}
	writeJSON(w, http.StatusOK, []byte(`{"message":"Released successfully"}`))
}

// parseRelease parses a POST to releasePath. If that is invalid, it writes the error response and returns false.
func (k *keyHandler) parseRelease(w http.ResponseWriter, r *http.Request, req *keyRequest) bool {
	b := k.newBodyBuffer()
	defer b.release()
	opts := requestOptions{form: &releaseForm}
	var streams jsonSpan
	err := b.readJSONObject(r, maxReleaseBodyBytes, &req.memory, releaseEstimator, func(name []byte, value jsonSpan) {
		if string(name) == "streams" {
			streams = value
		} else {
			opts.parseBodyField(name, value)
		}
	})
	if err != nil {
		writeBodyError(w, r, err)
		return false
	}
	opts.parseQuery(r)
	opts.parseDeadline(r.Header[deadlineHeader]) // a proxy that has dropped the deadlines of the writes drops this one too
	req.Deadline = opts.deadline
	if opts.problem == "" {
		req.Releases, opts.problem = parseStreamList(streams)
	}
	return opts.validateOrSendError(w, r)
}

func parseStreamList(list jsonSpan) (releases []wire.StreamRelease, problem string) {
	if !list.isArray() {
		return nil, "streams is missing or not an array"
	}
	texts := list.asArray()
	if n := texts.count(); n == 0 || n > wire.MaxReleases {
		return nil, fmt.Sprintf("streams has %d elements; it must have 1 to %d", n, wire.MaxReleases)
	}
	for _, text := range texts.all() {
		var stream struct {
			Key      string
			Slot     *shard.Slot
			Checksum *uint64 `json:",string"`
		}
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.DisallowUnknownFields()
		err := decoder.Decode(&stream)
		isComplete := err == nil && stream.Slot != nil && stream.Checksum != nil
		if !isComplete || *stream.Slot >= shard.Slots || hidden.StreamCallOf(stream.Key).End == 0 {
			return nil, fmt.Sprintf("streams[%d] is %.100s; it must have only a key of the form %sNAME-END.N, a slot below %d, "+
				"and a checksum as a decimal string",
				len(releases), text, wire.StreamIDPrefix, shard.Slots)
		}
		releases = append(releases, wire.StreamRelease{ID: stream.Key, Slot: *stream.Slot, Checksum: *stream.Checksum})
	}
	return releases, ""
}
