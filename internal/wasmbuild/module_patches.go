//go:build !js && !wasip1

package wasmbuild

import (
	"path"
	"slices"
)

// A modulePatch fixes a module that does not compile for WebAssembly or behaves differently there. The go command
// refuses to overlay files in the module cache, so the build uses a copy of the module with files added or edited.
type modulePatch struct {
	path           string
	files          map[string]string // destination path → embedded file in modules/
	edits          []fileEdit        // edits of the module's files
	requiredPath   string            // if set, only versions with this path are patched
	stubbedPackage string            // if set, a package that gets stubs for its Linux declarations
	ported         []string          // packages that are built from their Linux files
	noAssembly     bool              // drop the assembly and the Go files that declare its functions
	userFiles      map[string][]byte // files that the user adds
	pinned         string            // if set, the version that replaces older ones
	optionalParts  []modulePatch     // optional patches, skipped where they do not apply
}

// CheapHashes is the name of an environment variable of simulated processes. If it is not empty, golang.org/x/crypto
// creates bcrypt hashes with the lowest cost, and derives each Argon2 key only once. Stored hashes verify as before.
const CheapHashes = "NETSIM_CHEAP_HASHES"

var modulePatches = []modulePatch{
	{
		path: "github.com/cockroachdb/pebble/v2",
		files: map[string]string{
			"vfs/file_lock_generic.go":          "modules/pebble-vfs.go.txt",
			"internal/rawalloc/world_wasip1.go": "modules/pebble-rawalloc.go.txt",
		},
	},
	{
		path:           sysPath,
		pinned:         sysVersion,
		files:          map[string]string{"unix/world_stat.go": "modules/sys-unix.go.txt"},
		stubbedPackage: "unix",
	},
	{
		path:         "go.etcd.io/bbolt",
		files:        map[string]string{"internal/common/world_wasm.go": "modules/bbolt.go.txt"},
		requiredPath: "internal/common",
	},
	{
		path:         "go.etcd.io/bbolt",
		files:        map[string]string{"world_wasm.go": "modules/bbolt-1.3.go.txt"},
		requiredPath: "bolt_386.go",
	},
	{
		path:  "github.com/coreos/go-systemd/v22",
		files: map[string]string{"journal/world_wasip1.go": "modules/systemd-journal.go.txt"},
		edits: fileEditsWithReason("the package does not write to a journal", "journal/journal_unix.go", treatBuildTagAs("wasip1", "windows")),
	},
	{
		path:         "github.com/gofrs/flock",
		requiredPath: "flock_others.go",
		edits: slices.Concat(
			fileEditsWithReason("files can be locked", "flock_unix.go", treatBuildTagAs("wasip1", "openbsd")),
			fileEditsWithReason("files can be locked", "flock_others.go", treatBuildTagAs("wasip1", "unix"))),
	},
	// These modules compile for WebAssembly, but fail at run time unless they are built from their Linux files.
	{path: "github.com/edsrzf/mmap-go", ported: []string{"."}},
	{path: "github.com/blevesearch/mmap-go", ported: []string{"."}},
	{path: "github.com/fsnotify/fsnotify", ported: []string{".", "internal"}},
	{
		path:  "github.com/dgraph-io/badger/v4",
		files: map[string]string{"y/world_wasip1.go": "modules/badger.go.txt"},
		optionalParts: []modulePatch{{edits: fileEditsWithReason("the value log, which is mapped at twice its size, fits into a process", "options.go",
			locateFunc("DefaultOptions").literalElement("ValueLogFileSize").replace("1 << 24"))}},
	},
	{
		path:  "github.com/dgraph-io/ristretto/v2",
		files: map[string]string{"z/mmap_wasip1.go": "modules/ristretto.go.txt"},
	},
	{
		path:  "github.com/syndtr/goleveldb",
		files: map[string]string{"leveldb/storage/file_storage_wasip1.go": "modules/goleveldb.go.txt"},
	},
	{
		path:  "github.com/hashicorp/go-sockaddr",
		edits: fileEditsWithReason("the package works without a routing table, as on js", "route_info_default.go", treatBuildTagAs("wasip1", "js")),
	},
	// These database clients compile for WebAssembly unchanged, but without a patch they would reuse pooled connections
	// that the server has closed.
	idleConnCheckPatch("github.com/go-sql-driver/mysql", "conncheck.go"),
	{
		path:   "github.com/go-sql-driver/mysql",
		ported: []string{"."},
		edits: fileEditsWithReason("the connection check falls back to reading, because it cannot peek", "conncheck.go",
			locateFunc("connCheck").ifWithConditionOn("syscall.ENOTSOCK").requireMatch(),
			locateFunc("connCheck").definitionOf("n").containingReferenceTo("syscall.Recvfrom").replace("n, err := 0, error(syscall.ENOTSOCK)")),
	},
	idleConnCheckPatch("github.com/redis/go-redis/v9", "internal/pool/conn_check.go"),
	// This module compiles unchanged, but password hashing would dominate the time of a run.
	{
		path: "golang.org/x/crypto",
		optionalParts: []modulePatch{{
			files: map[string]string{"bcrypt/world.go": "modules/bcrypt.go.txt"},
			edits: fileEditsWithReason("new hashes have the lowest cost", "bcrypt/bcrypt.go",
				locateFunc("GenerateFromPassword").callOf("newFromPassword").argument(1).wrap("worldCost(", ")")),
		}, {
			files: map[string]string{"argon2/world.go": "modules/argon2.go.txt"},
			edits: fileEditsWithReason("a process derives each key once", "argon2/argon2.go",
				locateFunc("deriveKey").withSignature("(int, []byte, []byte, []byte, []byte, uint32, uint32, uint8, uint32) ([]byte)").funcName().replace("worldDerive")),
		}},
	},
	// The next patches are for modernc.org/sqlite, which implements SQLite without cgo, and for its dependencies.
	{path: "modernc.org/sqlite", ported: []string{"lib"}},
	{path: "modernc.org/memory", ported: []string{"."}},
	{
		path:       "modernc.org/libc",
		files:      map[string]string{"world/world.go": "modules/libc.go.txt"},
		ported:     []string{"."},
		noAssembly: true,
		edits:      fileEditsWithReason(linuxErrors, "syscall_musl.go", locateImport("golang.org/x/sys/unix").replace(`unix "modernc.org/libc/world"`)),
	},
	{
		path:   "modernc.org/libc",
		files:  map[string]string{"world/world.go": "modules/libc.go.txt"},
		ported: []string{"."},
		edits:  fileEditsWithReason(linuxErrors, "syscall_musl.go", locateImport("syscall").replace(`syscall "modernc.org/libc/world"`)),
	},
	{
		path:   "modernc.org/libc",
		files:  map[string]string{"world/world.go": "modules/libc.go.txt", "world.go": "modules/libc-1.22.go.txt"},
		ported: []string{"."},
		edits: slices.Concat(
			fileEditsWithReason(linuxErrors, "etc.go", locateFunc("TLS.setErrno").caseOf("syscall.Errno").callOf("int32").replace("worldErrno(x)")),
			fileEditsWithReason(ownSync, "libc_linux.go", locateFunc("Xfsync").definitionOf("err").containingReferenceTo("unix.SYS_FSYNC").replace("err := worldFsync(fd)"))),
	},
	// The driver mattn/go-sqlite3 needs cgo. This patch reimplements its API on top of a SQLite without cgo.
	{
		path:   sqlite3Path,
		pinned: "v1.14.58",
		files: map[string]string{
			"static_mock.go":     "modules/sqlite3.go.txt",
			"world_conn.go":      "modules/sqlite3-conn.go.txt",
			"world_rows.go":      "modules/sqlite3-rows.go.txt",
			"world_functions.go": "modules/sqlite3-functions.go.txt",
			"world_errors.go":    "modules/sqlite3-errors.go.txt",
		},
	},
	{
		path:   "github.com/ncruces/go-sqlite3",
		ported: []string{"vfs"},
		edits: slices.Concat(
			fileEditsWithReason(privateIndex, "vfs/shm_ofd.go", ignoreBuildTag("linux")),
			fileEditsWithReason(privateIndex, "vfs/map.go", ignoreBuildTag("linux")),
			fileEditsWithReason(privateIndex, "vfs/map_other.go", ignoreBuildTag("linux")),
			fileEditsWithReason(privateIndex, "vfs/shm_dotlk.go", treatBuildTagAs("linux", "sqlite3_dotlk")),
			fileEditsWithReason(privateIndex, "vfs/shm_copy.go", treatBuildTagAs("linux", "sqlite3_dotlk")),
			fileEditsWithReason(privateIndex, "vfs/shm_memlk.go", treatBuildTagAs("linux", "freebsd")),
			fileEditsWithReason(ownSync, "vfs/os_linux.go", locateFunc("osSync").callOf("unix.Fdatasync").replace("file.Sync()"))),
	},
	// This patch is for older versions of ncruces/go-sqlite3, which have a different package vfs. Those versions work
	// in the simulator if they are built with the tag sqlite3_dotlk.
	sqliteDirSyncPatch("isUnix"),
	sqliteDirSyncPatch("canSyncDirs"),
}

// These constants state the reasons for edits that several patches make. Each completes the sentence "The file is
// edited so that ...".
const (
	linuxErrors  = "C code gets the error numbers of Linux"
	ownSync      = "a sync blocks only the calling goroutine"
	privateIndex = "SQLite keeps the index of its write-ahead log in the process, since WebAssembly has no shared mappings"
)

// sqliteDirSyncPatch returns the patch for the versions of github.com/ncruces/go-sqlite3 in which the given constant
// enables directory syncs.
func sqliteDirSyncPatch(constant string) modulePatch {
	return modulePatch{
		path:  "github.com/ncruces/go-sqlite3",
		edits: fileEditsWithReason("SQLite syncs directories, as it does on Unix", "vfs/os_std.go", locateDecl(constant).value().replace("true")),
	}
}

// idleConnCheckPatch returns a patch that makes a client check an idle connection before reusing it, as on Linux. It
// applies to versions that check with a read, because simulated sockets do not support MSG_PEEK.
func idleConnCheckPatch(module, file string) modulePatch {
	reads := locateFunc("connCheck").definitionOf("n").callOf("syscall.Read").requireMatch()
	return modulePatch{path: module, ported: []string{path.Dir(file)}, edits: fileEditsWithReason("the connection check works", file, reads)}
}
