//go:build !js && !wasip1

package program

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tetratelabs/wazero/api"
)

// ExternalEffect describes something outside its process that the test binary has tried to touch, such as "connects to
// localhost:5432". It returns "" if there is nothing. Failed attempts count, because they may succeed natively.
//
// The process owns the addresses on which it listens at some time of the run, and the files and directories that
// os.CreateTemp and os.MkdirTemp create directly in /tmp. Reading a file is not an effect.
func (t *TestRun) ExternalEffect() string {
	e := &t.effects
	if i := slices.IndexFunc(e.reached, func(to endpoint) bool { return !e.bound[to] }); i >= 0 && e.first == "" {
		return e.reached[i].describeContact()
	}
	return e.first
}

// externalEffects records the effects of a test binary. Its methods do nothing if it is nil.
type externalEffects struct {
	first     string
	temporary map[string]bool // paths of the form /tmp/NAME
	bound     map[endpoint]bool
	// reached lists the endpoints that were not bound when the process contacted them. That is not yet an effect,
	// because a client can start before its server.
	reached []endpoint
}

// endpoint is the address of a socket.
type endpoint struct {
	network string // tcp, udp or unix
	ip      uint32 // zero for any address of this host
	port    uint16
	name    string // of a Unix socket
}

// endpointOf returns the endpoint of a TCP or UDP address.
func (s *networkStack) endpointOf(network string, a socketAddr) endpoint {
	if a.ip>>24 == 127 || a.ip == s.ip() {
		a.ip = 0
	}
	return endpoint{network: network, ip: a.ip, port: a.port}
}

func (to endpoint) describeContact() string {
	address := fmt.Sprintf("%d.%d.%d.%d:%d", byte(to.ip>>24), byte(to.ip>>16), byte(to.ip>>8), byte(to.ip), to.port)
	switch {
	case to.network == "unix":
		address = quoteUnprintable(to.name)
	case to.ip == 0:
		address = fmt.Sprint("localhost:", to.port)
	case to.ip == dnsServerIP:
		return "queries DNS"
	}
	if to.network == "udp" {
		return "sends a datagram to " + address
	}
	return "connects to " + address
}

// effects returns the record of a test binary, or nil for an ordinary program.
func (p *process) effects() *externalEffects {
	if t := p.testRun(); t != nil {
		return &t.effects
	}
	return nil
}

func (e *externalEffects) add(effect string) {
	if e != nil && e.first == "" {
		e.first = effect
	}
}

func (e *externalEffects) bind(at endpoint) {
	if e == nil {
		return
	}
	if e.bound == nil {
		e.bound = map[endpoint]bool{}
	}
	e.bound[at] = true
}

func (e *externalEffects) reach(to endpoint) {
	if e != nil && !e.bound[to] && !slices.Contains(e.reached, to) {
		e.reached = append(e.reached, to)
	}
}

// The kinds of reports from the standard library; see compile/std/effects.go.txt.
const (
	reportEffect = iota
	reportTemporary
	reportLookup
	reportBindsUDP
	reportBindsUnix
	reportReachesUnix
	reportReadsVariable
)

// report handles the host call test_touch.
func (e *externalEffects) report(kind uint32, text string, port uint16) {
	if e == nil {
		return
	}
	switch kind {
	case reportEffect:
		e.add(quoteUnprintable(text))
	case reportTemporary:
		if e.temporary == nil {
			e.temporary = map[string]bool{}
		}
		if text = path.Clean(text); path.Dir(text) == "/"+tempName {
			e.temporary[text] = true
		}
	case reportLookup:
		if !strings.EqualFold(strings.TrimSuffix(text, "."), "localhost") && text != "127.0.0.1" {
			e.add("resolves " + quoteUnprintable(text))
		}
	case reportBindsUDP:
		e.bind(endpoint{network: "udp", port: port})
	case reportBindsUnix:
		e.bind(endpoint{network: "unix", name: text})
	case reportReachesUnix:
		e.reach(endpoint{network: "unix", name: text})
	}
}

// pathArg is a path in the arguments of a host call: a directory descriptor, and the address and the length of a path
// relative to it. An empty path means the descriptor's own file.
type pathArg struct {
	directory, at, length uint64
	followLast            bool
}

func firstPathArg(a []uint64) []pathArg { return []pathArg{{a[0], a[1], a[2], false}} }

// filesChangedBy maps a host call to a function that returns the files to be changed. The calls that write through a
// descriptor are covered by path_open.
var filesChangedBy = map[string]func(a []uint64) []pathArg{
	"path_open": func(a []uint64) []pathArg {
		if a[4]&(openCreate|openTruncate) == 0 && a[5]&rightWrite == 0 {
			return nil
		}
		return []pathArg{{a[0], a[2], a[3], a[1]&followLinks != 0}}
	},
	"path_create_directory":   firstPathArg,
	"path_remove_directory":   firstPathArg,
	"path_unlink_file":        firstPathArg,
	"socket_file":             firstPathArg,
	"attributes":              func(a []uint64) []pathArg { return []pathArg{{a[0], a[1], a[2], a[3] != 0}} },
	"path_filestat_set_times": func(a []uint64) []pathArg { return []pathArg{{a[0], a[2], a[3], a[1]&followLinks != 0}} },
	"path_symlink":            func(a []uint64) []pathArg { return firstPathArg(a[2:]) },
	"path_rename":             func(a []uint64) []pathArg { return append(firstPathArg(a), firstPathArg(a[3:])...) },
	"path_link": func(a []uint64) []pathArg { // the new name lets the process write to the old file
		return append(firstPathArg(a[4:]), pathArg{a[0], a[2], a[3], false})
	},
}

// exampleOutput begins the path of the file in which package testing captures the output of an example. Natively it uses
// a pipe.
const exampleOutput = "/" + tempName + "/go-example-stdout-"

// changeFiles records an attempt to change files. It is called before the change.
func (e *externalEffects) changeFiles(p *process, m api.Memory, files []pathArg) {
	for _, arg := range files {
		p.inputs().vary(VariesWithClock | VariesAtRandom)
		f := p.openFileByFD(arg.directory)
		if e == nil || e.first != "" || f == nil {
			return
		}
		name := p.absolutePath(f.inode, readString(m, arg.at, arg.length), arg.followLast, 0)
		elements := strings.SplitN(name, "/", 4)
		if name != "/"+nullPath && !strings.HasPrefix(name, exampleOutput) && !e.temporary[strings.Join(elements[:min(3, len(elements))], "/")] {
			e.add("changes " + quoteUnprintable(name))
		}
	}
}

// absolutePath returns the path that name, relative to from, has without symbolic links. Unlike walkPath, it changes
// nothing, and continues past elements that do not exist.
func (p *process) absolutePath(from *inode, name string, followLast bool, depth int) string {
	parts := strings.FieldsFunc(path.Join("/", from.directoryPath(), name), func(c rune) bool { return c == '/' })
	at := p.node.disk.root
	for i, part := range parts {
		if at = at.entries[part]; at == nil {
			break
		}
		if at.target != "" && (followLast || i < len(parts)-1) && depth < maxSymlinkDepth {
			if path.IsAbs(at.target) {
				return p.absolutePath(p.node.disk.root, path.Join(at.target, path.Join(parts[i+1:]...)), followLast, depth+1)
			}
			parts[i] = at.target
			return p.absolutePath(p.node.disk.root, path.Join(parts...), followLast, depth+1)
		}
	}
	return "/" + path.Join(parts...)
}
