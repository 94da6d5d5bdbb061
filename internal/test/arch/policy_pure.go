//go:build !js && !wasip1

package arch

// pureStd is the part of the standard library whose results depend only on the arguments. The restrictions of
// purity.go still apply within these packages.
var pureStd = []string{
	"bufio", "bytes", "cmp", "container/heap", "container/list",
	"crypto/hmac", "crypto/sha256", "crypto/subtle",
	"encoding", "encoding/base64", "encoding/binary", "encoding/hex",
	"errors", "fmt", "hash", "hash/crc32", "hash/fnv", "io", "iter", "maps",
	"math", "math/bits", "math/rand/v2", "slices", "sort", "strconv",
	"strings", "text/tabwriter", "time", "unicode", "unicode/utf16", "unicode/utf8",
}

// pureTestNever lists the packages that the tests of a pure (deterministic) package may not import, because those tests
// also run as WebAssembly.
var pureTestNever = []string{"net/...", "os/exec/...", "os/signal", "plugin", "syscall"}

// nameRestriction specifies which package-level names of an imported package deterministic code may not use, and why.
type nameRestriction struct {
	rule   string
	except bool // names lists what is allowed; all else is forbidden
	names  []string
	why    string
}

var nameRestrictions = map[string]nameRestriction{
	"time": {
		rule: "clock", except: true,
		names: []string{"Duration", "ParseDuration", "Nanosecond", "Microsecond", "Millisecond", "Second", "Minute", "Hour"},
		why:   "the time must be passed in as an input; only time.Duration and its constants are pure",
	},
	"math/rand/v2": {
		rule: "rand", except: true,
		names: []string{"New", "NewPCG", "NewChaCha8", "Rand", "PCG", "ChaCha8", "Source"},
		why:   "the global generator is seeded by the runtime; derive a seeded one",
	},
	"maps": {
		rule:  "maprange",
		names: []string{"All", "Keys", "Values", "DeleteFunc", "EqualFunc"},
		why:   "it iterates over a map in random order; keep a sorted slice of the keys",
	},
	"iter": {
		rule:  "go",
		names: []string{"Pull", "Pull2"},
		why:   "it starts a coroutine",
	},
	"runtime/debug": {
		rule: "runtime", except: true,
		names: []string{"Stack"},
		why:   "pure code must not control the runtime; it may only capture the stack of a panic",
	},
	"fmt": {
		rule:  "io",
		names: []string{"Print", "Printf", "Println", "Scan", "Scanf", "Scanln"},
		why:   "it uses the standard streams; take a writer from the caller",
	},
}
