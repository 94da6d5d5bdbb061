//go:build !js && !wasip1

package wasmbuild

import "slices"

// effectEdits report the attempts of a test to reach outside its process that would otherwise fail within the standard
// library, where the simulator cannot see them.
var effectEdits = slices.Concat(
	fileEditsWithReason("a test reports processes, signals and raw sockets", wasiSyscalls,
		locateFunc("StartProcess").insertAtStart(`WorldTouch(WorldEffect, "starts a process", 0)`),
		locateFunc("Kill").insertAtStart(`WorldTouch(WorldEffect, "sends a signal", 0)`)),
	fileEditsWithReason("a test reports processes, signals and raw sockets", "syscall/net_wasip1.go",
		locateFunc("Socket").insertAtStart(`WorldTouch(WorldEffect, "opens a raw socket", 0)`)),
	fileEditsWithReason("a test reports the programs that it would run if they were installed", "os/exec/lp_wasm.go",
		locateImport("errors").wrap("", `; "syscall"`),
		locateFunc("lookPath").insertAtStart(`syscall.WorldTouch(syscall.WorldEffect, "looks for the program "+file, 0)`)),
	fileEditsWithReason("a test reports its temporary files", "os/tempfile.go",
		locateFunc("CreateTemp").definitionOf("name").insertAfter("worldTemporary(name)"),
		locateFunc("MkdirTemp").definitionOf("name").insertAfter("worldTemporary(name)")),
	fileEditsWithReason("a test reports the names that it resolves", "net/hosts.go",
		locateFunc("lookupStaticHost").insertAtStart("worldTouchName(host)"),
		locateFunc("lookupStaticAddr").insertAtStart("worldTouchName(addr)")),
	fileEditsWithReason("a test reports its UDP, Unix and raw sockets", fakeNet,
		locateFunc("socket").insertAtStart("worldTouchSocket(sotype, laddr, raddr)"),
		locateFunc("socket").definitionOf("fd").insertAfter("defer worldTouchUDP(fd)"),
		locateFunc("fakeNetFD.writeTo").callOf("sockets.Load").insertBefore("worldTouchUnix(syscall.WorldReachesUnix, raddr)")),
	fileEditsWithReason("a test that requires several processors can run to its end", "runtime/debug.go",
		locateFunc("GOMAXPROCS").insertAtStart("if worldProcessors > 0 { return worldProcessors }")),
)
