//go:build !js && !wasip1

package arch

import (
	"context"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/tools/gosource"
)

// fixedNumbers lists the numbers in core that are exempt from being fields of Limits or Config, with the reasons. A
// pattern names a file and a constant, or a file, a function and a value.
var fixedNumbers = []struct {
	reason   string
	patterns []string
}{
	{"part of an encoding, which must be the same in all releases", []string{
		"codec/codec.go *", "hlc/hlc.go *", "peer_notices.go updateWallOffset *", "record_format.go *RecordFormat", "backup_entry.go entryGuarded", "view/log_entry.go kind*", "view/configuration_encoding.go *Version", "view/bootstrap.go InitialConfiguration 16",
		"consensus/message_encoding.go minEntryBytes", "wire/replication.go minVersionSize", "wire/notice.go stampMark", "wire/forwarded_request.go String *",
		"token/token.go macLength", "token/token.go parse 17", "store/transfer_source.go cursorBits", "watch_scan.go numberBytes", "watch_scan.go decodeScanCursor *", "page/scan.go *Length",
		"hidden/intent.go *", "hidden/decision.go KeyOfKind *", "internal/apply/change.go leaseBits", "wire/shard_log.go IDsPerTerm", "boot_number.go randomBits", "boot_number.go maxMillis",
		"wire/wire.go maxMillis",
		"store/metadata.go expiresBytes", "store/metadata.go Metadata 9", "hidden/step.go hasSender", "wire/health.go incarnationBytes", "wire/health.go lowDiskFlag", "wire/health.go stalledFlag",
		"hidden/step.go knowsStreams", "hidden/stream.go minStreamName", "hidden/stream.go StreamCallOfDecision *", "store/listing.go prefixEnd 255",
		"hidden/mask.go blurredJoint *", "store/metadata.go accountBytes", "hidden/step.go hasDeadline", "store/open_transactions.go intentPrefixLen",
	}},
	{"the hash of the comparison of replicas, the ratios of its pace, its times that never come, and how long its repairs are reported", []string{
		"internal/antientropy/checksum.go *", "store/verification.go bytesPerScannedKey", "internal/antientropy/verifier.go routineSlowdown",
		"internal/antientropy/verifier.go maxBackoff",
		"internal/antientropy/verifier.go New *", "internal/antientropy/verifier.go Requests *", "verification.go rememberedRepairs", "verification.go repairReportedFor",
	}},
	{"beyond it a rollback may revive a key, which the simulator forbids; a test of the core reaches it", []string{
		"tombstone_gc.go maxTombstonesForComparison",
	}},
	{"a limit of a format, which decoders enforce", []string{
		"consensus/consensus.go MaxVoters", "consensus/message_encoding.go readSnapshot 8", "token/token.go maxTokenLength", "wire/condition.go MaxTags", "wire/atomic_write.go Max*",
		"wire/stream_release.go Max*", "view/change.go MaxReplicaCount",
	}},
	{"the number of slots, which is part of every layout", []string{"shard/*.go *", "store/slot_directory.go rowLength", "store/ejection.go turnClock *"}},
	{"a cost that is counted against a limit in Config", []string{"store/transfer_staging.go entryBytes", "store/transfer_source.go scanCost", "store/ttl.go Expire 8", "store/record_bytes.go recordOverhead", "backup_import_flow.go importOverhead", "resume_queue.go resumeOverhead"}},
	{"a size, as a multiple of one in Config", []string{"backup_import_flow.go importSamplesPerChunk", "backup_import_flow.go leastImportChunks"}},
	{"flow control, which changes only how many parts of a page are requested at once", []string{"page/flow.go *"}},
	{"estimates of costs, relative to a limit or to each other", []string{"deletion_log.go deletionOverhead", "internal/loader/disk.go recordCost",
		"watch_scan.go arrivalsPreference", "watch_scan.go arrivalsTolerance"}},
	{"an API guarantee, which test scripts reach", []string{"hidden/receipt.go MaxShown", "internal/apply/admit.go maxExemptValue"}},
	{"small enough that simulated runs reach it", []string{
		"late_write_rejection.go maxStampedForwards", "peer_notices.go most", "internal/transfer/pull.go patience", "forming/forming.go patience",
		"store/slot_table.go moveToEndOfArrivals 16",
	}},
	{"the size of an index, which does not affect lookup results", []string{"view/configuration.go maxReplicaTableSize", "store/hash_table.go *", "store/key_index.go *Fanout"}},
	{"the size of a buffer or a cache, which does not affect what is decoded", []string{"wire/health.go readRoute 4", "wire/wire.go Decoder 8"}},
	{"a share of Config.StoreBytes, which runs vary", []string{"store/ejection.go hotShare", "state_transfer.go windowsPerBudget", "internal/transfer/pull.go HeldWindows"}},
	{"a marker in recordings", []string{"wire/verification.go MatchingSum"}},
	{"the default of Limits.MinColdBytes", []string{"store/store.go DefaultMinColdBytes"}},
	{"the memory layout of versions, which runs cannot observe", []string{"store/entry_layout.go *", "store/cold_value.go *"}},
	{"an interval, as a multiple of a configured or measured duration", []string{
		"replication_deferral.go deferralLead",
		"clock_skew.go heartbeatsPerNotice", "discovery.go heartbeatsPerSearch", "discovery.go searchesBeforeBackoff", "discovery.go maxSearchBackoff",
		"internal/health/link.go *LossMemory", "internal/shardlog/transfer.go returnDelay", "internal/shardlog/transfer.go maxReturnDoublings",
		"background_pacer.go maxHalvings",
	}},
	{"a tolerance for clock skew or pauses, which injected faults reach", []string{
		"clock_skew.go maxClockSkew", "clock_skew.go clockSlack", "clock_skew.go startMillis 500", "clock_skew.go maxUncertainty", "clock_skew.go driftPeriod",
		"clock_alarms.go maxClockLead", "clock_alarms.go alarmIfHybridClockAhead *",
		"pause_detection.go pauseThreshold", "pause_detection.go detectPause *", "ttl.go nextExpiryTime 1000", "page/position.go expiryOverlap",
	}},
	{"counts the steps of a back-off whose times are multiples of RetryInterval", []string{"internal/shardlog/election.go longestBackOff *"}},
	{"the fewest owners whose quorum survives a failure", []string{"view/preview.go assumedReplicaCount"}},
	{"far more steps than any plan needs", []string{"view/preview.go maxStepsPerMember"}},
	{"the most voters of which two are a majority", []string{"internal/shardlog/leader.go replicate 3"}},
	{"a share of the window of a transfer, whose size is a limit", []string{"internal/transfer/pull.go partsPerWindow", "internal/transfer/window.go measure 8"}},
	{"the precision of a figure for the operator, on which no decision depends", []string{"lag.go lagResolution", "lag.go describe *", "progress.go *"}},
	{"the length of a list in a message for the operator", []string{"view/restore_messages.go shown"}},
	{"the scale of impairments", []string{"internal/health/impairment.go slowestDisk", "internal/health/impairment.go lossy",
		"internal/health/impairment.go hangingDisk"}},
	{"not a limit", []string{"hidden/fingerprint.go smallChanges",
		"internal/health/monitor.go never", "internal/loader/loader.go never", "problems.go findProblemsOfShards *", "view/location.go *", "clock_bounds.go unbounded",
		"clock_alarms.go day", "clock_alarms.go formatDuration *", "consensus/election_timers.go never"}},
}

// TestBoundsAreLimits checks that every limit in core is a field of core.Limits or core.Config, where a scenario can
// lower it.
func TestBoundsAreLimits(t *testing.T) {
	found := numbersIn(t, filepath.Join("..", "..", "..", "core"))
	for _, row := range fixedNumbers {
		for _, pattern := range row.patterns {
			before := len(found)
			found = slices.DeleteFunc(found, func(n number) bool {
				matches, _ := path.Match(pattern, n.name) // a bad pattern matches nothing
				return matches
			})
			if len(found) == before {
				t.Errorf("fixedNumbers has %q, which matches no constant", pattern)
			}
		}
	}
	for _, n := range found {
		t.Errorf("%s: no scenario can lower %q: move it to core.Limits, or give its reason in fixedNumbers", n.place, n.name)
	}
}

func TestBoundsAreFound(t *testing.T) {
	var got []string
	for _, n := range numbersIn(t, filepath.Join("testdata", "bounds")) {
		got = append(got, n.name)
	}
	want := []string{
		"bounds.go maxKept", "bounds.go keptFor", "bounds.go most", "bounds.go bounded 4096", "bounds.go bounded 100", "bounds.go bounded 50",
		"bounds.go bounded 30", "bounds.go bounded 20", "bounds.go bounded 10", "bounds.go ring 512",
	}
	if !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

// A number is a constant, or a constant expression with a literal, that may be a bound.
type number struct {
	place token.Position
	name  string
}

// numbersIn finds the numbers above 2 in the packages below dir. It skips defaults and numbers that cannot be bounds.
func numbersIn(t *testing.T, dir string) (found []number) {
	t.Helper()
	dir, err := filepath.Abs(dir)
	if err != nil {
		t.Fatal(err)
	}
	all, err := gosource.TypeCheck(context.Background(), dir, "amd64", "./...")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range all {
		for _, file := range c.Files {
			name, _ := filepath.Rel(dir, c.Fset.Position(file.Pos()).Filename) // both are absolute
			add := func(at ast.Node, what string) {
				found = append(found, number{c.Fset.Position(at.Pos()), filepath.ToSlash(name) + " " + what})
			}
			ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
				switch n := n.(type) {
				case *ast.FuncDecl:
					return n.Name.Name != "setDefaults" && n.Name.Name != "WithDefaults"
				case *ast.GenDecl:
					if n.Tok != token.CONST {
						return true
					}
					for _, s := range n.Specs {
						s := s.(*ast.ValueSpec)
						for i, value := range s.Values {
							if isLarge(c.Info, value) && isQuantity(c.Info.Defs[s.Names[i]].Type()) {
								add(s, s.Names[i].Name)
							}
						}
					}
					return false
				case ast.Expr:
					value := c.Info.Types[n].Value
					if value != nil && isLarge(c.Info, n) && mayBound(c.Info, n, stack) {
						add(n, fmt.Sprint(declarationOf(stack), " ", value))
					}
					return value == nil
				}
				return true
			})
		}
	}
	return found
}

// isLarge reports whether a constant expression contains a numeric literal and is an integer above 2. It excludes the
// maximum values of types with 32 or more bits, which are not real bounds.
func isLarge(info *types.Info, expr ast.Expr) bool {
	literal, counts := false, false
	for n := range ast.Preorder(expr) {
		switch n := n.(type) {
		case *ast.BasicLit:
			literal = literal || n.Kind == token.INT || n.Kind == token.FLOAT
		case *ast.Ident:
			counts = counts || n.Name == "iota"
		}
	}
	value, exact := constant.Int64Val(constant.ToInt(info.Types[expr].Value))
	if isDuration(info.TypeOf(expr)) {
		_, named := expr.(*ast.Ident)
		return value > 2 && !named
	}
	return literal && !counts && exact && value > 2 && value != 1<<31-1 && value != 1<<32-1
}

func isDuration(t types.Type) bool { return t.String() == "time.Duration" }

// isQuantity reports whether t is the type of a count or a duration, as opposed to the named type of an enumeration.
func isQuantity(t types.Type) bool {
	_, basic := t.(*types.Basic)
	return basic || isDuration(t)
}

// mayBound reports whether a number is used in a position where it could be a bound. That excludes factors, sums that
// are not compared, indexes, capacities, lengths of byte arrays, and arguments of encoding functions.
func mayBound(info *types.Info, expr ast.Expr, stack []ast.Node) bool {
	for _, outer := range stack {
		if call, ok := outer.(*ast.CallExpr); ok {
			switch name := types.ExprString(call.Fun); {
			case name == "make" && len(call.Args) == 3 && expr.Pos() >= call.Args[2].Pos(), name == "slices.Grow",
				strings.HasPrefix(name, "strconv."), name == "r.Count", name == "r.UintMax":
				return false
			}
		}
	}
	switch parent := stack[len(stack)-1].(type) {
	case *ast.BinaryExpr:
		if parent.Op == token.ADD || parent.Op == token.SUB {
			return isComparison(stack[len(stack)-2])
		}
		return isComparison(parent)
	case *ast.IndexExpr:
		return false
	case *ast.ArrayType:
		return !types.Identical(info.TypeOf(parent.Elt), types.Typ[types.Byte])
	}
	return true
}

func isComparison(n ast.Node) bool {
	binary, ok := n.(*ast.BinaryExpr)
	return ok && binary.Op.Precedence() == token.LSS.Precedence()
}

// declarationOf returns the name of the function or type that encloses a node.
func declarationOf(stack []ast.Node) string {
	for _, n := range stack {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return n.Name.Name
		case *ast.TypeSpec:
			return n.Name.Name
		}
	}
	return "var"
}
