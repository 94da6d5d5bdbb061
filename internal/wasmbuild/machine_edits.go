//go:build !js && !wasip1

package wasmbuild

import "slices"

// machineEdits add features of Linux that the standard library omits for WebAssembly: signals, pipes, time zones and the
// files of Unix sockets.
var machineEdits = slices.Concat(
	fileEditsWithReason("a process can send signals to itself", wasiSyscalls,
		locateFunc("Kill").callOf("ProcExit").replace("if err := worldRaise(signum); err != nil { return err }")),
	fileEditsWithReason("a process can ignore signals", "os/signal/signal_unix.go",
		locateFunc("enableSignal").replaceBody("worldSetIgnored(sig, false)"),
		locateFunc("ignoreSignal").replaceBody("worldSetIgnored(sig, true)"),
		locateFunc("signalIgnored").replaceBody("return worldIgnored[sig].Load()")),
	fileEditsWithReason("signal.Stop does not lose pending signals", "os/signal/signal.go",
		locateFunc("Stop").callOf("signalWaitUntilIdle").replace("worldDeliver()")),
	fileEditsWithReason("leak detectors do not see the goroutines that stand in for the kernel", "runtime/traceback.go",
		locateFunc("isSystemGoroutine").callOf("stringslite.HasPrefix").insertBefore(
			`switch funcname(f) { case "os/signal.loop", "os/signal.worldDeliver", "net.worldDeliver": return true }`)),
	fileEditsWithReason("os.Pipe works", "os/pipe_wasm.go",
		locateFunc("Pipe").replaceBody("return worldPipe()"),
		locateImport("syscall").remove()),
	fileEditsWithReason("TZ selects the local time zone", "time/zoneinfo_wasip1.go",
		locateFunc("initLocal").replaceBody("localLoc = worldLocalZone()")),
	fileEditsWithReason("the name of a Unix socket is a file", fakeNet,
		locateFunc("socket").definitionOf("fd").insertBefore("if err := worldPrepareUnix(laddr, raddr); err != nil { return nil, err }"),
		locateFunc("fakeAddr").literalElement("address").replace("worldSocketKey(sa)"),
		locateFunc("validateResolvedAddr").definitionOf("i").insertBefore("return nil")),
	fileEditsWithReason("the send buffer of a UDP or Unix socket can be set", fakeNet,
		locateFunc("fakeNetFD.setWriteBuffer").replaceBody("return nil")),
)
