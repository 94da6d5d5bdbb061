package peers

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestCloneDetector(t *testing.T) {
	// A step is a pause, or the process of a request. After a colon follows the process that the query must find, and
	// an exclamation mark if the request is rejected. Processes begin with their incarnation.
	for name, steps := range map[string]string{
		"slow restart":             "1-a pause 1-b 1-b",
		"quick restart":            "1-a 1-b:1-b 1-b",
		"delayed request":          "1-b 1-a:1-b! 1-b",
		"restart, one-way link":    "1-a 1-b: 1-b",
		"delayed, one-way link":    "1-b 1-a: 1-b: 1-b",
		"new incarnation":          "1-a 2-b 1-a 2-b",
		"clone":                    "1-a 1-b:1-a! 1-a pause 1-b! 1-c 1-a:1-a 1-c!",
		"clone takes the address":  "1-a 1-b:1-b 1-a! 1-b",
		"both hold it in turn":     "1-a pause 1-b pause 1-a:1-a pause 1-b!",
		"another node responds":    "1-a 1-b:2-c 1-b",
		"similar incarnation, too": "1-a 1-b:11-c 1-b",
	} {
		synctest.Test(t, func(t *testing.T) {
			var d cloneDetector
			for step := range strings.FieldsSeq(steps) {
				if step == "pause" {
					time.Sleep(recentlyHeard)
					continue
				}
				request, isRejected := strings.CutSuffix(step, "!")
				id, holder, queries := strings.Cut(request, ":")
				rival, err := d.admit("n1", processID(id))
				if rival != "" {
					err = d.decide("n1", processID(id), rival, processID(holder))
				}
				if (rival != "") != queries || (err != nil) != isRejected {
					t.Errorf("%s, at %s: the rival is %q, and the error %v", name, step, rival, err)
				}
			}
			if clones := (&Receiver{clones: cloneDetector{senders: d.senders}}).Clones(); len(clones) > 0 {
				t.Errorf("%s: no process has reported back, but the clones are %v", name, clones)
			}
		})
	}
}

// The address may still lead to the old process when its successor sends its first request.
func TestStoppedProcessDisplacesNoSuccessor(t *testing.T) {
	for status, want := range map[int]error{http.StatusNoContent: ErrClone, http.StatusServiceUnavailable: nil} {
		old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(ProcessHeader, "1-old")
			w.WriteHeader(status)
		}))
		t.Cleanup(old.Close)
		receiver := fakeNode(t, func(*wire.Message) {}).receiver
		receiveFrom := func(process string) error {
			r := httptest.NewRequest(http.MethodPost, Path, nil)
			r.Header = http.Header{FromHeader: {old.Listener.Addr().String()}, ProcessHeader: {process}}
			return receiver.Receive(httptest.NewRecorder(), r)
		}
		if err := errors.Join(receiveFrom("1-old"), receiveFrom("1-new")); !errors.Is(err, want) {
			t.Errorf("the old process responds with %d: got %v, want %v", status, err, want)
		}
	}
}
