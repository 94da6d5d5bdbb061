package suite

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
)

// The numbers of nodes, shards and client sessions in the soak test.
const (
	soakNodes    = 7
	soakShards   = 2
	soakSessions = 12
)

// maxFailedPercent limits the share of failed requests, since a cluster that rejects everything violates no guarantee.
// One of the seven nodes is down for a small part of the time.
const maxFailedPercent = 5

// soakTest is a long-running test of a cluster under load and faults.
type soakTest struct {
	*cluster
	begin time.Time
	log   io.Writer

	mu          sync.Mutex
	faults      []faultRecord
	measured    []intervalMetrics
	violations  []string
	stream      *checker.Stream // checks the operations on keys that all sessions share
	shared      int             // operations on shared keys
	owned       int             // operations on keys private to a session
	requests    int             // all requests of the sessions
	unavailable int             // requests that were rejected or have an unknown outcome
}

func newSoakTest(log io.Writer) *soakTest {
	s := &soakTest{log: log, begin: time.Now(), stream: checker.NewStream(checker.Options{
		Levels: []checker.Level{checker.CausalConvergence},
	})}
	s.stream.Exact = true // each value is written once, and shared keys are never deleted
	return s
}

func benchSoak(o options, w io.Writer) (err error) {
	s := newSoakTest(w)
	if s.cluster, err = startCluster(o, soakNodes, soakShards); err != nil {
		return err
	}
	defer func() { err = cmp.Or(s.stop(), err) }()
	s.client.Transport = &http.Transport{MaxIdleConnsPerHost: soakSessions}
	fmt.Fprintf(w, "soak test with %d nodes and %d client sessions at about %d requests/s for %v; each line below is an injected fault or an admin operation\n", soakNodes, soakSessions, o.rate, o.period)
	s.begin = time.Now()

	over := make(chan struct{})
	var working, watching sync.WaitGroup
	sessions := make([]*soakSession, soakSessions)
	for i := range sessions {
		sessions[i] = newSoakSession(s, i)
		working.Go(func() { sessions[i].run(over, time.Second*soakSessions/time.Duration(o.rate)) })
	}
	ended := make(chan struct{})
	watching.Go(func() { s.sampleProcessMetrics(ended) })
	failed := s.injectFaults(o.period)
	close(over)
	working.Wait()
	if failed == nil {
		failed = s.readSharedKeysAfterConvergence(sessions)
	}
	close(ended)
	watching.Wait()
	if drawn := s.writeCharts(o.picture); drawn != nil {
		failed = errors.Join(failed, drawn)
	} else {
		fmt.Fprintf(w, "\ncharts written to %s\n", o.picture)
	}
	judged := s.reportVerdict()
	if failed != nil && errors.Is(judged, errTargetMissed) {
		return failed // errTargetMissed would hide this error unless -strict is set
	}
	return errors.Join(failed, judged)
}

// readSharedKeysAfterConvergence waits for the replicas to converge, then makes every session read all shared keys.
func (s *soakTest) readSharedKeysAfterConvergence(sessions []*soakSession) error {
	if _, err := pollUntil(2*time.Minute, "the replicas have not converged", s.hasConverged); err != nil {
		return err
	}
	for key := range soakSharedKeys {
		var reads []soakResponse
		for i, session := range sessions {
			session.node = (i + key) % soakNodes
			reads = append(reads, session.readSharedKey(key))
		}
		s.checkFinalReads(key, reads)
	}
	return nil
}

// checkFinalReads checks that all reads of a shared key succeeded and returned the same value.
func (s *soakTest) checkFinalReads(key int, reads []soakResponse) {
	for _, read := range reads {
		switch {
		case read.outcome != checker.Acknowledged:
			s.reportViolation("a final read of shared-%d failed with status %d", key, read.status)
			return
		case read.value != reads[0].value:
			s.reportViolation("the final reads of shared-%d returned both %q and %q", key, reads[0].value, read.value)
			return
		}
	}
}

// reportViolation records that a response violated a guarantee of the store. Only the first few violations are printed.
func (s *soakTest) reportViolation(format string, args ...any) {
	text := fmt.Sprintf("%v: ", time.Since(s.begin).Round(time.Millisecond)) + fmt.Sprintf(format, args...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.violations = append(s.violations, text); len(s.violations) <= maxPrintedFailures {
		fmt.Fprintln(s.log, "VIOLATION", text)
	}
}

// reportVerdict prints the result of the soak test. It returns an error if a consistency guarantee was violated, an
// administrative operation failed or too many requests did, and errTargetMissed if the nodes' resource use grew.
func (s *soakTest) reportVerdict() error {
	fmt.Fprintf(s.log, "%d operations on keys shared by all sessions, %d on keys private to one session; %d of %d requests failed\n", s.shared, s.owned, s.unavailable, s.requests)
	grown := s.reportResourceGrowth()
	report, history, err := s.stream.Close()
	switch {
	case err != nil:
		return err
	case report.Status() != checker.Holds:
		if err := report.Explain(s.log, history); err != nil {
			return err
		}
		return fmt.Errorf("the history did not pass the check for causal convergence: the verdict is %v", report.Status())
	case len(s.violations) > 0:
		return fmt.Errorf("%d responses were incorrect", len(s.violations))
	case 100*s.unavailable > maxFailedPercent*s.requests:
		return fmt.Errorf("%d of %d requests failed, more than %d %%", s.unavailable, s.requests, maxFailedPercent)
	}
	for _, f := range s.faults {
		if f.problem != "" {
			return fmt.Errorf("the step %q at %v failed: %s", f.name, f.from.Round(time.Second), f.problem)
		}
	}
	fmt.Fprintln(s.log, "no violation: the history is causally convergent, and every session read its own writes")
	return errIfTargetMissed(grown)
}
