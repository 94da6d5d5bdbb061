//go:build !js && !wasip1

package compile

import "path"

// A helped module does not compile for WebAssembly as it is, or does something else there. Go
// refuses to replace files in its module cache, so a copy with some more files, or with other
// lines, takes its place in the build.
type helped struct {
	path    string
	files   map[string]string // of modules, by where they go
	changes []change          // of files below the module
	only    string            // versions without this file need no help; "": all need it
	linux   string            // a package that gets the names it has on Linux; "": none
	ported  []string          // packages that are built as for Linux
	plain   bool              // it does without its assembly, and the Go files of the same names, which are for callers there
	own     map[string][]byte // files that users add
	pinned  string            // the version that takes the place of older ones; "": none
	parts   []helped          // files and changes that are left out where they do not fit
}

// CheapHashes is an environment variable of a simulated process. If it is not empty, golang.org/x/crypto makes new bcrypt hashes
// with the lowest cost, and derives each Argon2 key only once. Stored hashes verify as before.
const CheapHashes = "NETSIM_CHEAP_HASHES"

var helpedModules = []helped{
	{
		path: "github.com/cockroachdb/pebble/v2",
		files: map[string]string{
			"vfs/file_lock_generic.go":          "modules/pebble-vfs.go.txt",
			"internal/rawalloc/world_wasip1.go": "modules/pebble-rawalloc.go.txt",
		},
	},
	{
		path:   sysPath,
		pinned: sysVersion,
		files:  map[string]string{"unix/world_stat.go": "modules/sys-unix.go.txt"},
		linux:  "unix",
	},
	{
		path:  "go.etcd.io/bbolt",
		files: map[string]string{"internal/common/world_wasm.go": "modules/bbolt.go.txt"},
		only:  "internal/common",
	},
	{
		path:  "go.etcd.io/bbolt",
		files: map[string]string{"world_wasm.go": "modules/bbolt-1.3.go.txt"},
		only:  "bolt_386.go",
	},
	{
		path:  "github.com/coreos/go-systemd/v22",
		files: map[string]string{"journal/world_wasip1.go": "modules/systemd-journal.go.txt"},
		changes: []change{{
			file: "journal/journal_unix.go",
			old:  "//go:build !windows\n",
			new:  "//go:build !windows && !wasip1\n",
			why:  "there is no journal to write to",
		}},
	},
	{
		path: "github.com/gofrs/flock",
		only: "flock_others.go",
		changes: []change{{
			file: "flock_unix.go",
			old:  " || openbsd\n",
			new:  " || openbsd || wasip1\n",
			why:  "files can be locked",
		}, {
			file: "flock_others.go",
			old:  "(!unix && !windows)",
			new:  "(!unix && !windows && !wasip1)",
			why:  "files can be locked",
		}},
	},
	// These two compile, and fail.
	{path: "github.com/edsrzf/mmap-go", ported: []string{"."}},
	{path: "github.com/blevesearch/mmap-go", ported: []string{"."}},
	{
		path:  "github.com/dgraph-io/badger/v4",
		files: map[string]string{"y/world_wasip1.go": "modules/badger.go.txt"},
		parts: []helped{{changes: []change{{
			file: "options.go",
			old:  "ValueLogFileSize: 1<<30 - 1,",
			new:  "ValueLogFileSize: 1 << 24,",
			why:  "it maps twice that by default, which is more than a process has",
		}}}},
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
		path: "github.com/hashicorp/go-sockaddr",
		changes: []change{{
			file: "route_info_default.go",
			old:  "//go:build nacl || plan9 || js\n",
			new:  "//go:build nacl || plan9 || js || wasip1\n",
			why:  "it does without routes, as on other systems that have none",
		}},
	},
	// They compile, and use connections of their pools that the server has closed.
	checksPool("github.com/go-sql-driver/mysql", "conncheck.go"),
	{
		path:   "github.com/go-sql-driver/mysql",
		ported: []string{"."},
		changes: []change{{
			file: "conncheck.go",
			old:  "n, _, err := syscall.Recvfrom(int(fd), buf[:], syscall.MSG_PEEK)\n\t\tif err == syscall.ENOTSOCK {\n",
			new:  "n, err := 0, error(syscall.ENOTSOCK)\n\t\tif err == syscall.ENOTSOCK {\n",
			why:  "the check reads, as it does where it cannot peek",
		}},
	},
	checksPool("github.com/redis/go-redis/v9", "internal/pool/conn_check.go"),
	// It compiles. Its password hashes take most of the time of a run.
	{
		path: "golang.org/x/crypto",
		parts: []helped{{
			files: map[string]string{"bcrypt/world.go": "modules/bcrypt.go.txt"},
			changes: []change{{
				file: "bcrypt/bcrypt.go",
				old:  ":= newFromPassword(password, cost)\n",
				new:  ":= newFromPassword(password, worldCost(cost))\n",
				why:  "new hashes have the lowest cost",
			}},
		}, {
			files: map[string]string{"argon2/world.go": "modules/argon2.go.txt"},
			changes: []change{{
				file: "argon2/argon2.go",
				old:  "func deriveKey(mode int, password, salt, secret, data []byte, time, memory uint32, threads uint8, keyLen uint32) []byte {",
				new:  "func worldDerive(mode int, password, salt, secret, data []byte, time, memory uint32, threads uint8, keyLen uint32) []byte {",
				why:  "a process derives each key once",
			}},
		}},
	},
	// SQLite without cgo, and what it stands on.
	{path: "modernc.org/sqlite", ported: []string{"lib"}},
	{path: "modernc.org/memory", ported: []string{"."}},
	{
		path:   "modernc.org/libc",
		files:  map[string]string{"world/world.go": "modules/libc.go.txt"},
		ported: []string{"."},
		plain:  true,
		changes: []change{{
			file: "syscall_musl.go",
			old:  "\"golang.org/x/sys/unix\"\n",
			new:  "unix \"modernc.org/libc/world\"\n",
			why:  "C gets the errors of Linux",
		}},
	},
	{
		path:   "modernc.org/libc",
		files:  map[string]string{"world/world.go": "modules/libc.go.txt"},
		ported: []string{"."},
		changes: []change{{
			file: "syscall_musl.go",
			old:  "\"syscall\"\n",
			new:  "syscall \"modernc.org/libc/world\"\n",
			why:  "C gets the errors of Linux",
		}},
	},
	{
		path:   "modernc.org/libc",
		files:  map[string]string{"world/world.go": "modules/libc.go.txt", "world.go": "modules/libc-1.22.go.txt"},
		ported: []string{"."},
		changes: []change{{
			file: "etc.go",
			old:  "\tcase syscall.Errno:\n\t\t*(*int32)(unsafe.Pointer(t.errnop)) = int32(x)\n",
			new:  "\tcase syscall.Errno:\n\t\t*(*int32)(unsafe.Pointer(t.errnop)) = worldErrno(x)\n",
			why:  "C gets the errors of Linux",
		}, {
			file: "libc_linux.go",
			old:  "_, _, err := unix.Syscall(unix.SYS_FSYNC, uintptr(fd), 0, 0)",
			new:  "err := worldFsync(fd)",
			why:  "a sync holds up nobody else",
		}},
	},
	// It is cgo. The same SQLite without cgo takes its place, behind the same names.
	{
		path:   sqlite3Path,
		pinned: "v1.14.55",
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
		changes: []change{
			ownMemory("vfs/shm_ofd.go", "(linux || darwin) && ", "darwin && "),
			ownMemory("vfs/shm_dotlk.go", "go:build sqlite3_dotlk\n", "go:build linux || sqlite3_dotlk\n"),
			ownMemory("vfs/shm_copy.go", "go:build sqlite3_dotlk\n", "go:build linux || sqlite3_dotlk\n"),
			ownMemory("vfs/shm_memlk.go", "go:build freebsd ", "go:build linux || freebsd "),
			ownMemory("vfs/map.go", "linux || ", ""),
			ownMemory("vfs/map_other.go", "linux || ", ""),
			{
				file: "vfs/os_linux.go",
				old:  "unix.Fdatasync(int(file.Fd()))",
				new:  "file.Sync()",
				why:  "a sync holds up nobody else",
			},
		},
	},
	// Its versions before 0.35 have another vfs. They work with the build tag sqlite3_dotlk.
	{
		path: "github.com/ncruces/go-sqlite3",
		changes: []change{{
			file: "vfs/os_std.go",
			old:  "= false\n",
			new:  "= true\n",
			why:  "SQLite syncs directories, as it does on any Unix",
		}},
	},
}

// ownMemory has SQLite share the index of its write-ahead log within the process, as where it cannot map files.
func ownMemory(file, old, replaced string) change {
	return change{file: file, old: old, new: replaced, why: "a machine has one process, and the memory of WebAssembly cannot be another one's"}
}

// checksPool has a client check an idle connection before it uses it, as on Linux. It fits the versions that read for that: a
// simulated socket has no MSG_PEEK.
func checksPool(module, file string) helped {
	const read = "n, err := syscall.Read(int(fd), buf[:])\n"
	return helped{path: module, ported: []string{path.Dir(file)}, changes: []change{{file: file, old: read, new: read, why: "the check can work"}}}
}
