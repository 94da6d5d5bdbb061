package flaky

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// unusedLifetime is the time after its last use at which a cache entry is removed, as in the cache of the go command.
const unusedLifetime = 5 * 24 * time.Hour

var (
	// buildSettings are the variables of go env that can change a test binary. Run reads the first two.
	buildSettings = strings.Fields("CGO_ENABLED GOFLAGS GOVERSION GOROOT GOOS GOARCH GOAMD64 GOARM64 GOEXPERIMENT GOFIPS140 GOWORK " +
		"CC CXX CGO_CFLAGS CGO_CPPFLAGS CGO_CXXFLAGS CGO_LDFLAGS")
	// runtimeVariables are inputs of every test binary.
	runtimeVariables = strings.Fields("GODEBUG GOGC GOMAXPROCS GOMEMLIMIT GORACE TZ")
	// reportFlags do not affect the result of a search that finishes. The value of -count does, unless it is 1.
	reportFlags = strings.Fields("v json jsonfile junitfile accepted accept since p failfast count")
	// Each of these flags in GOFLAGS changes the build in a way that go list does not show.
	opaqueBuildFlag = regexp.MustCompile(`(^|\s)--?(overlay|toolexec|exec)=`)
	countOneFlag    = regexp.MustCompile(`(^|\s)--?count=1(\s|$)`)
	// compilerMessage distinguishes a failed build from a failure of the computer, such as a full disk.
	compilerMessage = regexp.MustCompile(`\.go:\d+|build constraints exclude|cgo`)
)

// resultCache stores the results of packages. An entry is found by a digest of the sources and the settings, and is
// valid while the inputs that the tests have read are unchanged. Any error is a miss. A nil resultCache stores nothing.
type resultCache struct {
	dir      string
	graph    packageGraph
	settings string
	bypass   bool              // entries are replaced, but not used
	opened   time.Time         // before any source was read
	files    map[string]string // the results of describeFile for sources, which packages share
	trimOnce sync.Once
}

// cacheEntry is the content of a file in the cache, after a line with its checksum.
type cacheEntry struct {
	Inputs gotest.Inputs
	Digest string // of the values of Inputs
	Report *packageReport
}

// executableDigest identifies the version of try, even if it was built from modified source. It is "" after an error.
var executableDigest = sync.OnceValue(func() string {
	name, _ := os.Executable() // Open then fails
	file, err := os.Open(name)
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return ""
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
})

// openCache returns the cache for the command, or nil if its results must not be cached. goEnv holds the buildSettings.
func (c *command) openCache(goEnv string, began time.Time) *resultCache {
	dir, err := cacheDir()
	if err != nil || c.graph == nil || !c.isCacheable() || opaqueBuildFlag.MatchString(goEnv) || executableDigest() == "" {
		return nil
	}
	flags := slices.DeleteFunc(slices.Sorted(maps.Keys(c.given)), func(name string) bool { return slices.Contains(reportFlags, name) })
	return &resultCache{
		dir: filepath.Join(dir, "try-results"), graph: c.graph, opened: began, files: map[string]string{},
		bypass: c.given["count"] == "-count=1" || !c.isSet("count") && countOneFlag.MatchString(goEnv),
		settings: fmt.Sprintf("%q %q %q %d %d", []string{executableDigest(), goEnv, digestInputs(gotest.Inputs{Variables: runtimeVariables}, began)},
			c.givenFlags(flags...), c.args, c.runs, runtime.NumCPU()),
	}
}

// isCacheable reports whether the flags select an ordinary search, which depends on no server, log or saved run.
func (o *options) isCacheable() bool {
	return o.real == nil && o.from == "" && o.again == nil && !o.keep && !o.kept
}

// path returns the file for the present sources of a package, and those sources. It is "" if they are unknown.
func (r *resultCache) path(p *gotest.Package) (name string, sources []string) {
	if r == nil {
		return "", nil
	}
	sources, versions := r.graph.buildInputs(p.ImportPath)
	if sources == nil {
		return "", nil
	}
	hash := sha256.New()
	fmt.Fprintf(hash, "%s %q %q %q %x\n", r.settings, p.ImportPath, p.Dir, p.Files, versions)
	for _, file := range sources {
		if r.files[file] == "" {
			r.files[file] = describeFile(file)
		}
		fmt.Fprintf(hash, "%q %s\n", file, r.files[file])
	}
	return filepath.Join(r.dir, fmt.Sprintf("%x", hash.Sum(nil))), sources
}

func checksum(body []byte) []byte { return fmt.Appendf(nil, "%x", sha256.Sum256(body)) }

// read returns the entry for the present sources of a package, even if its inputs have changed, or nil.
func (r *resultCache) read(p *gotest.Package) (e *cacheEntry) {
	name, _ := r.path(p)
	text, err := os.ReadFile(name)
	sum, body, _ := bytes.Cut(text, []byte("\n"))
	if err != nil || !bytes.Equal(sum, checksum(body)) || json.Unmarshal(body, &e) != nil {
		return nil
	}
	_ = os.Chtimes(name, time.Time{}, time.Now()) // at worst, it is trimmed early
	return e
}

// load returns the valid result of a package, or nil.
func (r *resultCache) load(p *gotest.Package) *packageReport {
	if e := r.read(p); e != nil && !r.bypass && e.Digest == digestInputs(e.Inputs, time.Now()) {
		return e.Report
	}
	return nil
}

// remove removes the result of a package.
func (r *resultCache) remove(p *gotest.Package) {
	if name, _ := r.path(p); name != "" {
		_ = os.Remove(name) // it need not exist
	}
}

// store saves a result, unless a file was modified during the search, so that the tests may have read another version.
// The report refers to the files in the directories overlays.
func (r *resultCache) store(p *gotest.Package, report *packageReport, in gotest.Inputs, overlays []string, secrets *secret.Set) error {
	name, sources := r.path(p)
	isModified := func(file string) bool { return wasModifiedSince(file, r.opened) }
	isReplaced := func(file string) bool { return describeFile(file) != r.files[file] } // or removed
	if name == "" || slices.ContainsFunc(slices.Concat(sources, in.Files), isModified) || slices.ContainsFunc(sources, isReplaced) ||
		r.graph.hasOtherSources(p.ImportPath) {
		return nil
	}
	for _, dir := range overlays {
		for _, file := range append(sourcesIn(dir), "overlay.json") {
			in.Files = append(in.Files, filepath.Join(dir, file))
		}
	}
	body, err := json.Marshal(cacheEntry{in, digestInputs(in, r.opened), report})
	if err != nil {
		return err
	}
	r.trimOnce.Do(func() { removeUnused(r.dir, unusedLifetime) })
	return output.ReplacePrivateFile(name, fmt.Sprintf("%s\n%s", checksum(body), body), secrets) // the checksum reveals a partial write
}

// removeUnused removes the files in a directory that were last modified longer ago than lifetime.
func removeUnused(dir string, lifetime time.Duration) {
	entries, _ := os.ReadDir(dir) // the next command tries again
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > lifetime {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}

// cachedResult returns the result of an earlier search of a package, or nil. Findings must still be accepted, or not
// accepted, as they were then, because that decides how they are grouped.
func (c *command) cachedResult(p *gotest.Package) *packageReport {
	report := c.cache.load(p)
	if report == nil {
		return nil
	}
	for _, t := range report.Tests {
		if c.Secrets.MarkPublic(t.Test); t.leaks() {
			t.leak = &failure{Test: t.Test, Status: statusOK, Finding: t.Leak, simulated: t.Leak, Again: t.Again, SameAs: t.SameAs}
		}
		for _, f := range t.Failures {
			f.simulated, f.sequential = f.Finding, !t.Concurrent && f.Finding.Order == nil
			if f.Accepted != c.accepted.accepts(p.ImportPath, t, f) || c.accept && !f.Accepted {
				return nil
			}
		}
	}
	c.accepted.markPackage(report, c.accept)
	report.Cached, report.GoTest, report.Compiled, report.Seconds = true, 0, 0, 0
	return report
}

// isRepeatable reports whether another search would have the same result: this one is complete, go test has passed, and
// each finding is a simulated run that can be replayed.
func (s *packageSearch) isRepeatable() bool {
	r := s.result
	if r.Error != "" && !r.NotSimulated || r.Unfinished || s.stopped || s.nativeLog.failed() || r.Error != "" && s.suite == nil && !compilerMessage.MatchString(r.Error) {
		return false
	}
	return !slices.ContainsFunc(r.Tests, func(t *testReport) bool {
		return t.isUndecided() || slices.ContainsFunc(t.Failures, func(f *failure) bool { return f.Finding == nil || f.Status != statusFlaky })
	})
}

// cacheResult stores the result of the search in place of any earlier one. It writes no secret to the cache.
func (s *packageSearch) cacheResult(ctx context.Context) {
	if s.cache == nil || ctx.Err() != nil {
		return
	}
	s.cache.remove(s.pkg)
	native, logged := readActionLog(s.actionLog, s.pkg.Dir)
	if !s.isRepeatable() || !logged && s.suite == nil {
		return
	}
	simulated := gotest.Inputs{}
	if s.suite != nil {
		simulated = s.suite.Inputs()
	}
	// Code that the simulator did not run may read the clock.
	native.Clock = s.result.Error != "" || slices.ContainsFunc(s.result.Tests, func(t *testReport) bool { return !t.wasTested() })
	_ = s.cache.store(s.pkg, s.result, mergeInputs(s.pkg.Root, native, simulated), s.overlays, s.Secrets) // the result stands without the cache
}
