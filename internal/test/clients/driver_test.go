package clients

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// cases are the tests that every client must pass.
var cases = map[string]func(*testing.T, *driver){
	"keys and values": testKeysAndValues, "conditions": testConditions, "listing": testListing,
	"bad input": testBadInput, "closed store": testSecuredCluster,
	"read your writes": testReadYourWrites, "concurrent calls": testConcurrentCalls,
	"node dies": testNodeDies, "node hangs": testNodeHangs, "answer cut off": testTruncatedResponse,
	"late write": testLateWrite, "refusals": testRejectedWrites, "took effect": testTookEffect,
	"lost answers": testLostResponses, "causal write": testCausalWrite, "own id": testCallerID, "hang after a write": testHangAfterWrite,
	"stays unknown": testStaysUnknown, "majority gone": testMajorityGone, "window": testWindow,
	"partition": testPartition, "require quorum": testRequireQuorum,
	"counters and sets": testCountersAndSets, "several keys": testTransactions, "lease": testLease, "lease cut off": testLeaseCutOff,
	"watch": testWatch, "watch fails over": testWatchFailsOver, "half a step": testPartialStep,
	"watch keys": testWatchKeys, "watch from position": testWatchFromPosition,
	"watch while idle": testIdlePosition, "watch leaves isolated node": testWatchLeavesIsolatedNode, "watch stalls": testWatchReportsStall,
	"watch needs session": testWatchNeedsSession,
	"elements of Go":      testElementsOfGo, "long lease": testLongLease,
	"unsupported node": testUnsupportedNode, "middleware": testMiddleware, "watch resumes by id": testWatchResumesByID,
	"deep value":  testDeepValue,
	"listed tags": testListedTags, "comparison by value": testComparisonByValue, "huge number": testHugeNumber,
	"expiry": testExpiringCountersAndSets, "slow upload": testSlowUpload, "torn page": testTornPage, "transact": testTransact,
	"leave queue": testLeaveQueue, "rejected wait": testRejectedWait, "lease with changes": testLeaseWithChanges,
	"examples": testExamples, "arrival order": testArrivalOrder, "waiter fails over": testWaiterFailsOver,
	"timed-out waiter": testTimedOutWaiter, "late lease with changes": testLateLeaseWithChanges,
	"nearest node": testNearestNode, "region before replica": testRegionBeforeReplica, "local write": testLocalWrite,
	"minority cluster": testMinorityCluster, "stray node": testStrayNode, "foreign node responds first": testForeignNodeFirst,
	"reused address": testReusedAddress, "two clusters": testTwoClusters, "lagging node": testLaggingNode,
	"refused health check": testRefusedHealthCheck, "other cluster after a write": testOtherClusterAfterWrite,
	"no proof of replacement": testNoProofOfReplacement, "replaced cluster": testReplacedCluster,
	"recreated cluster": testRecreatedCluster, "foreign health check": testForeignHealthCheck,
	"watch at a foreign node": testWatchAtForeignNode, "reused before first contact": testReusedBeforeFirstContact,
	"settings": testSettings, "streams": testStreams, "delete beside swap": testDeleteBesideSwap, "put once": testPutOnce,
	"crash in pair": testCrashInPair, "multi-region": testMultiRegion, "unconfirmed read": testUnconfirmedRead,
	"balancer":  testBalancer,
	"slow node": testSlowNode, "smaller cluster": testSmallerCluster,
	"proxy without readiness": testProxyWithoutReadiness, "many lost responses": testManyLostResponses,
	"isolated node": testIsolatedNode, "stale refusal": testStaleRefusal,
	"lease survives node": testLeaseSurvivesNode, "abandoned acquire": testAbandonedAcquire,
	"ranges": testRanges, "delete prefix": testDeletePrefix, "read many keys": testReadManyKeys,
	"touch and keep ttl": testTouchAndKeepTTL, "cookie middleware": testCookieMiddleware,
	"no quorum": testNoQuorum, "streams by slot": testStreamsBySlot,
	"shared stream": testSharedStream, "release on close": testReleaseOnClose, "end of stream": testEndOfStream, "late attempt": testLateAttempt,
	"lost acquire": testLostAcquire, "leader": testLeader, "bad leader": testBadLeader,
	"revisions": testRevisions, "previous value": testPreviousValue, "bytes": testBytes, "directory": testDirectory,
	"no weaker write": testNoWeakerWrite, "proxy without node": testProxyWithoutNode,
}

// scriptCases are the tests that apply only to Python and TypeScript.
var scriptCases = map[string]func(*testing.T, *driver){
	// Go's types cannot express these arguments.
	"missing tag": testMissingTag, "no JSON": testNonJSONValues, "bad types": testBadTypes, "surrogates": testSurrogates,
	// The Go client resets a session that has a corrupt token.
	"corrupt token": testCorruptToken, "many imports": testManyImports, "foreign tokens": testForeignTokens,
}

const (
	root          = "../../.."
	pythonPath    = "PYTHONPATH=" + root + "/client/python:" + root + "/examples/python"
	scenarios     = "SCENARIOS=" + root + "/client/internal/policy/testdata/scenarios.txt"
	driverTimeout = 2 * time.Minute // ends a driver that hangs
)

func TestGo(t *testing.T) {
	optIn(t)
	t.Parallel()
	runCases(t, cases, nil)
}

func TestPython(t *testing.T) {
	optIn(t)
	t.Parallel()
	runCases(t, cases, python("driver.py"))
	runCases(t, scriptCases, python("driver.py"))
}

func TestTypeScript(t *testing.T) {
	optIn(t)
	t.Parallel()
	command := typeScript(t)
	runCases(t, cases, command)
	runCases(t, scriptCases, command)
	runCases(t, map[string]func(*testing.T, *driver){"unknown condition": testUnknownCondition, "abort reason": testAbortReason}, command)
}

// interpreter returns the path of Python. The name in PATH may be a wrapper script, which is slow to start.
var interpreter = sync.OnceValue(func() string {
	name := cmp.Or(os.Getenv("PYTHON"), "python3")
	path, _ := exec.Command(name, "-S", "-c", "import sys; print(sys.executable)").Output() // the first driver reports an error
	return cmp.Or(strings.TrimSpace(string(path)), name)
})

// python returns the command that runs a script in testdata. All drivers share the compiled modules.
func python(script string) []string {
	return []string{interpreter(), "-S", "-X", "dev", "-X", "pycache_prefix=" + root + "/bin/pycache", "testdata/" + script}
}

// typeScript compiles the package and the examples, puts the package where a package manager would, and returns the
// command that starts its driver.
func typeScript(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	installed := filepath.Join(dir, "node_modules", "sequitur-kv")
	runCommand(t, nil, "tsc", "--project", root+"/examples/typescript", "--outDir", dir)
	must(t, os.CopyFS(installed+"/dist", os.DirFS(dir+"/client/typescript/src")))
	runCommand(t, nil, "cp", root+"/client/typescript/package.json", installed)
	runCommand(t, nil, "cp", "testdata/driver.mjs", dir)
	return []string{"node", filepath.Join(dir, "driver.mjs")}
}

func optIn(t *testing.T) {
	t.Helper()
	if os.Getenv("SEQUITUR_CLIENTS") == "" {
		t.Skip("it needs more than Go: make test-with WHAT=clients")
	}
}

func runCases(t *testing.T, cases map[string]func(*testing.T, *driver), command []string) {
	t.Helper()
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newDriver(t, command))
		})
	}
}

// driver is a subprocess that hosts clients. It is started by its first command.
type driver struct {
	t       *testing.T
	command []string
	caFile  string // the file of a CA certificate to trust; "" if none
	in      io.Writer
	out     *json.Decoder
	sent    []byte // the latest command
}

// newDriver returns a driver that runs command, or the Go driver if command is nil.
func newDriver(t *testing.T, command []string) *driver {
	t.Helper()
	if command == nil {
		return newGoDriver(t)
	}
	return &driver{t: t, command: command}
}

// another returns a second driver for the same language.
func (d *driver) another() *driver { return newDriver(d.t, d.command) }

func (d *driver) isGo() bool { return d.command == nil }

func (d *driver) isTypeScript() bool { return !d.isGo() && d.command[0] == "node" }

func (d *driver) start() {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), driverTimeout)
	process := exec.CommandContext(ctx, d.command[0], d.command[1:]...)
	process.Env = append(os.Environ(), pythonPath, "NODE_EXTRA_CA_CERTS="+d.caFile)
	process.Stderr = d.t.Output()
	in, errIn := process.StdinPipe()
	out, errOut := process.StdoutPipe()
	if err := cmp.Or(errIn, errOut, process.Start()); err != nil {
		cancel()
		d.t.Fatal(err)
	}
	d.in, d.out = in, json.NewDecoder(out)
	d.t.Cleanup(func() {
		cancel()
		_ = process.Wait() // it was killed
	})
}

type (
	object = map[string]any
	list   = []any
)

// remote is a handle for a client session inside a driver.
type remote struct {
	*driver
	name string
}

// open creates a client in the driver.
func (d *driver) open(name string, config object, nodes ...string) remote {
	d.t.Helper()
	c := remote{d, name}
	c.do("open", nodes, config).succeeds()
	return c
}

// openPinned creates a client that uses only the given nodes, with a call timeout in seconds.
func (d *driver) openPinned(name string, seconds float64, nodes ...string) remote {
	d.t.Helper()
	return d.open(name, object{"discover": false, "timeout": seconds}, nodes...)
}

// session creates a new session of the client, starting from the tokens in seen.
func (c remote) session(name, seen string) remote {
	c.t.Helper()
	c.do("session", name, seen).succeeds()
	return remote{c.driver, name}
}

// outcome is the result or error of a command.
type outcome struct {
	Result      json.RawMessage
	Error, Text string

	t       *testing.T
	command []byte
}

func (c remote) do(command ...any) outcome {
	c.t.Helper()
	c.send(command...)
	return c.receive()
}

// timesOutWith checks that a command fails as unavailable, with a message that contains words. It repeats the command
// until it does, because a short timeout may expire before the first response.
func (c remote) timesOutWith(words string, command ...any) {
	c.t.Helper()
	await(c.t, "the error mentions "+words, func() bool { return strings.Contains(c.do(command...).fails("unavailable").Text, words) })
}

// send starts a command. The driver accepts no other until receive has returned.
func (c remote) send(command ...any) {
	c.t.Helper()
	if c.in == nil {
		c.start()
	}
	c.sent = encode(c.t, append(list{c.name}, command...))
	if _, err := c.in.Write(append(c.sent, '\n')); err != nil {
		c.t.Fatal(err)
	}
}

func (c remote) receive() outcome {
	c.t.Helper()
	o := outcome{t: c.t, command: c.sent}
	if err := c.out.Decode(&o); err != nil {
		c.t.Fatalf("%.200s has no answer: %v", o.command, err)
	}
	return o
}

func encode(t *testing.T, value any) []byte {
	t.Helper()
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func (o outcome) fails(code string) outcome {
	o.t.Helper()
	if o.Error != code {
		o.t.Fatalf("%.200s: %.200s %s; want the error %q", o.command, o.Result, o.Text, code)
	}
	return o
}

func (o outcome) succeeds() outcome {
	o.t.Helper()
	return o.fails("")
}

// wantMessage checks that the error message contains words.
func (o outcome) wantMessage(words string) {
	o.t.Helper()
	if !strings.Contains(o.Text, words) {
		o.t.Fatalf("%.200s: %s; want %q", o.command, o.Text, words)
	}
}

// is reports whether the result equals want. After a failed condition, the result is the current entry.
func (o outcome) is(want any) bool {
	o.t.Helper()
	var got, wanted any
	must(o.t, cmp.Or(json.Unmarshal(o.Result, &got), json.Unmarshal(encode(o.t, want), &wanted)))
	return reflect.DeepEqual(got, wanted)
}

func (o outcome) wantResult(want any) {
	o.t.Helper()
	if !o.is(want) {
		o.t.Fatalf("%.200s: %.300s, want %.300s", o.command, o.Result, encode(o.t, want))
	}
}

func (o outcome) returns(want any) {
	o.t.Helper()
	o.succeeds().wantResult(want)
}

func (o outcome) text() (text string) {
	o.t.Helper()
	must(o.t, json.Unmarshal(o.succeeds().Result, &text))
	return text
}

func (o outcome) number() (n int64) {
	o.t.Helper()
	must(o.t, json.Unmarshal(o.succeeds().Result, &n))
	return n
}

// await waits until a condition holds. Any goroutine may call it.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	if !holdsWithin(poll.Timeout, holds) {
		t.Errorf("it waits in vain until %s", what)
	}
}

// holdsWithin polls a condition, and reports whether it has held within limit.
func holdsWithin(limit time.Duration, holds func() bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return poll.Wait(ctx, poll.Condition(holds)) == nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// entry returns an entry in the drivers' output format.
func entry(key string, value any, expires bool) object {
	return object{"key": key, "value": value, "expires": expires}
}
