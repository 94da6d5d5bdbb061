//go:build !js && !wasip1

package wasmbuild

import "slices"

// stdlibEdits are all edits of the standard library, in the order in which they are applied. The functions that the
// inserted code calls are in the directory std.
var stdlibEdits = slices.Concat(testingEdits, runtimeEdits, socketEdits, socketOptionEdits, processEdits, fileSystemEdits, machineEdits,
	effectEdits)

// These are the paths, relative to GOROOT/src, of the standard library files that several edits apply to.
const (
	fakeNet      = "net/net_fake.go"
	fakeOptions  = "net/sockopt_fake.go"
	tcpOptions   = "net/tcpsockopt_stub.go"
	wasiSyscalls = "syscall/syscall_wasip1.go"
	wasiFiles    = "syscall/fs_wasip1.go"
	wasiAt       = "internal/syscall/unix/at_wasip1.go"
	wasiPoller   = "runtime/netpoll_wasip1.go"
)

// fileEditsWithReason returns the edits of one file that share a purpose. why completes the sentence "The file is
// edited so that ...", and appears in the error if an edit does not apply.
func fileEditsWithReason(why, file string, edits ...nodeEdit) []fileEdit {
	all := make([]fileEdit, len(edits))
	for i, e := range edits {
		all[i] = fileEdit{file, e, why}
	}
	return all
}

// editForEach calls makeEdit for each name, and returns the resulting edits.
func editForEach(makeEdit func(name string) nodeEdit, names ...string) []nodeEdit {
	edits := make([]nodeEdit, len(names))
	for i, name := range names {
		edits[i] = makeEdit(name)
	}
	return edits
}

var testingEdits = slices.Concat(
	fileEditsWithReason("the simulator learns of a failure right after its message", "testing/testing.go",
		locateFunc("common.Fail").insertAtStart("c.worldFailed()")),
	fileEditsWithReason("tests can run in any order", "testing/testing.go",
		locateFunc("M.Run").callOf("parseCpuList").insertAfter("m.worldBefore()")),
	fileEditsWithReason("goroutines that outlive the last test keep running for a while", "testing/testing.go",
		locateFunc("M.Run").callOf("m.stopAlarm").insertAfter("worldAfter()")),
	fileEditsWithReason("a delay does not count as an allocation", "testing/allocs.go",
		locateFunc("AllocsPerRun").insertAtStart("runtime.WorldSetUndisturbed(true); defer runtime.WorldSetUndisturbed(false)")),
	fileEditsWithReason("a leftover goroutine can write to t.TempDir while it is removed", "os/removeall_at.go",
		locateFunc("removeAllFrom").callOf("removedirat").insertBefore("runtime.WorldStep(1)")),
	fileEditsWithReason("a goroutine of a test can start late", "runtime/proc.go",
		locateFunc("newproc").insertAtStart("if worldTesting && worldStartLate(fn, sys.GetCallerPC()) { return }")),
)

var runtimeEdits = slices.Concat(
	fileEditsWithReason("the runtime does not spin while it waits for signals", "os/signal/signal_unix.go",
		locateFunc("loop").replaceBody("worldSignals()")),
	fileEditsWithReason("the seed decides which goroutine runs next, as under the race detector", "runtime/proc.go",
		locateDecl("randomizeScheduler").value().replace("true")),
	fileEditsWithReason("a goroutine that becomes runnable can run first, as it does natively", "runtime/proc.go",
		locateFunc("runqput").ifWithConditionOn("haveSysmon").condition().wrap("(", ") && !worldShuffles()"),
		locateFunc("runqput").callOf("randn").argument(0).replace("uint32(max(2, worldShuffled))")),
	fileEditsWithReason("a goroutine that polls the wall clock yields", "runtime/timestub.go",
		locateFunc("time_now").insertAtStart("worldLook()")),
	fileEditsWithReason("a goroutine that polls the monotonic clock yields", "runtime/time.go",
		locateFunc("time_runtimeNano").insertAtStart("worldLook()")),
	fileEditsWithReason("the simulator can request the stacks of all goroutines", wasiPoller,
		locateFunc("netpoll").ifWithConditionOn("_EINTR").insertAfter("tracebackothers(getg())")),
	fileEditsWithReason("each branch of a run schedules goroutines differently", wasiPoller,
		locateFunc("netpoll").callOf("poll_oneoff").insertAfter("if nevents>>31 != 0 { nevents &^= 1 << 31; worldRedraw() }")),
	fileEditsWithReason("FuncForPC returns the calling function for a return address", "runtime/symtab.go",
		locateFunc("FuncForPC").callOf("newInlineUnwinder").insertAfter("uf = worldCallFrame(&u, uf)")),
	fileEditsWithReason("databases use the page size of Linux", "runtime/runtime.go",
		locateFunc("syscall_Getpagesize").returnValue().replace("4096")),
)

var socketEdits = slices.Concat(
	fileEditsWithReason("programs can set socket options in a Control function", fakeNet,
		locateFunc("socket").ifWithConditionOn("ctrlCtxFn").replace("if err := worldControl(ctx, net, family, laddr, raddr, ctrlCtxFn); err != nil { return nil, err }")),
	fileEditsWithReason("TCP and UDP use the simulated network", fakeNet,
		locateFunc("socket").definitionOf("fd").insertBefore("if sotype == syscall.SOCK_STREAM && net[0] == 't' { return worldSocket(ctx, net, family, laddr, raddr) }"),
		locateFunc("socket").definitionOf("fd").insertBefore("if sotype == syscall.SOCK_DGRAM && net[1] == 'd' { worldReceive() }"),
		locateFunc("fakeNetFD.Write").insertAtStart(`if to, ok := ffd.fd.raddr.(*UDPAddr); ok { return worldSend("write", ffd.fd, to, p) }`),
		locateFunc("fakeNetFD.writeTo").callOf("sockets.Load").insertBefore(`if to, ok := raddr.(*UDPAddr); ok { return worldSend("sendto", ffd.fd, to, p) }`)),
	fileEditsWithReason("a UDP socket has the address of its machine", fakeNet,
		locateFunc("fakeNetFD.assignFakeAddr").ifWithConditionOn("ip").containingReferenceTo("IPv4").insertAfter("if ip.IsUnspecified() { ip = worldLocal(ffd.fd) }"),
		locateFunc("fakeNetFD.assignFakeAddr").callOf("IPv4").replace("IPv4zero")),
	fileEditsWithReason("ephemeral UDP ports do not collide with the ports of servers", fakeNet,
		locateFunc("fakeNetFD.assignFakeAddr").callOf("nextPortCounter.CompareAndSwap").argument(1).replace("worldFirstPort-1")),
	fileEditsWithReason("socket errors match Linux", fakeNet,
		locateFunc("fakeListen").callOf("os.NewSyscallError").argument(0).replace(`"bind"`)),
	fileEditsWithReason("socket errors match Linux", "net/fd_fake.go",
		locateDecl("readSyscallName").value().replace(`"read"`),
		locateDecl("writeSyscallName").value().replace(`"write"`)),
	fileEditsWithReason("an accepted connection has its addresses", "net/fd_fake.go",
		locateFunc("netFD.accept").callOf("newFD").insertAfter("netfd.laddr, netfd.raddr = worldAddr(d, 0), worldAddr(d, 1)")),
	fileEditsWithReason("programs find the network interfaces and their addresses", "net/interface_stub.go",
		locateFunc("interfaceTable").replaceBody("return worldInterfaces(ifindex), nil"),
		locateFunc("interfaceAddrTable").replaceBody("return worldAddresses(ifi), nil")),
)

var socketOptionEdits = slices.Concat(
	fileEditsWithReason("setting a socket option succeeds", fakeOptions,
		locateSocketOptionRejection("setReadBuffer").replace("return nil"),
		locateSocketOptionRejection("setWriteBuffer").replace("return nil"),
		locateSocketOptionRejection("setLinger").replace("worldLinger(int32(fd.pfd.Sysfd), int32(sec)); return nil"),
		acceptSocketOption("setKeepAlive", "on := int32(0); if keepalive { on = 1 }; worldKeep(int32(fd.pfd.Sysfd), worldKeepOn, on)")),
	fileEditsWithReason("setting a TCP option succeeds", tcpOptions,
		acceptSocketOption("setNoDelay", ""),
		acceptSocketOption("setKeepAliveIdle", "worldKeepAlive(fd, worldKeepIdle, int(roundDurationUp(d, time.Second)))"),
		acceptSocketOption("setKeepAliveInterval", "worldKeepAlive(fd, worldKeepInterval, int(roundDurationUp(d, time.Second)))"),
		acceptSocketOption("setKeepAliveCount", "worldKeepAlive(fd, worldKeepCount, n)")),
	fileEditsWithReason("setting a socket option succeeds", "syscall/net_wasip1.go",
		locateFunc("SetsockoptInt").referenceTo("ENOSYS").replace("nil")),
)

// locateSocketOptionRejection selects the statement with which the named function of package net rejects a socket
// option as unsupported.
func locateSocketOptionRejection(name string) nodeLocator {
	return locateFunc(name).referenceTo("syscall.ENOPROTOOPT").enclosingStatement()
}

// acceptSocketOption returns an edit that makes the named function run statements and succeed, instead of rejecting a
// socket option. The blank assignment keeps the import of syscall in use.
func acceptSocketOption(name, statements string) nodeEdit {
	return locateSocketOptionRejection(name).replace("_ = syscall.ENOPROTOOPT; " + statements + "; return nil")
}

var processEdits = slices.Concat(
	fileEditsWithReason("error messages and classes match Linux", wasiSyscalls,
		locateFunc("Errno.Error").ifWithConditionOn("s").returnValue().wrap("worldText(e, ", ")"),
		locateFunc("Errno.Is").caseOf("errors.ErrUnsupported").returnValue().wrap("", " || e == ENOTSUP || e == EOPNOTSUPP"),
		locateFunc("Errno.Temporary").returnValue().wrap("e == ENFILE || ", "")),
	fileEditsWithReason("raw system calls work", wasiSyscalls,
		locateFunc("Syscall").replaceBody("return worldCall(trap, a1, a2, a3, 0, 0, 0)"),
		locateFunc("RawSyscall").replaceBody("return worldCall(trap, a1, a2, a3, 0, 0, 0)"),
		locateFunc("Syscall6").replaceBody("return worldCall(trap, a1, a2, a3, a4, a5, a6)"),
		locateFunc("RawSyscall6").replaceBody("return worldCall(trap, a1, a2, a3, a4, a5, a6)")),
	fileEditsWithReason("SysProcAttr and the constants of fcntl can be declared as on Linux", wasiSyscalls,
		editForEach(func(name string) nodeEdit { return locateDecl(name).remove() },
			"SysProcAttr", "F_GETOWN", "F_SETOWN", "F_GETLK", "F_SETLK", "F_SETLKW", "F_RGETLK", "F_RSETLK", "F_CNVT", "F_RSETLKW",
			"F_RDLCK", "F_WRLCK", "F_UNLCK", "F_UNLKSYS")...),
	fileEditsWithReason("starting a process is recorded as unsupported", "os/exec/exec.go",
		locateFunc("Cmd.Start").insertAtStart(`syscall.WorldLacks("os/exec")`)),
	fileEditsWithReason("each process has its own ID", wasiSyscalls,
		locateFunc("Getpid").returnValue().replace("int(worldPid())")),
	fileEditsWithReason("signal 0 only checks that the process exists", wasiSyscalls,
		locateFunc("Kill").ifWithConditionOn("pid").insertAfter("if signum == 0 { return nil }")),
	fileEditsWithReason("processes run as root", wasiSyscalls,
		editForEach(func(name string) nodeEdit { return locateFunc(name).returnValue().replace("0") }, "Getuid", "Geteuid", "Getgid", "Getegid")...),
	fileEditsWithReason("os.Hostname returns the name of the node", "os/sys_bsd.go",
		locateFunc("hostname").insertAtStart("if args := runtime_args(); len(args) > 0 { return args[0], nil }")),
	fileEditsWithReason("programs find files next to their executable", "os/executable_wasm.go",
		locateFunc("executable").replaceBody(`return "/" + runtime_args()[0], nil`),
		locateImport("errors").remove(),
		locateImport("runtime").remove()),
)

var fileSystemEdits = slices.Concat(
	fileEditsWithReason("a sync blocks only the calling goroutine", "internal/poll/fd_fsync_posix.go",
		locateFunc("FD.Fsync").callOf("ignoringEINTR").replace("worldSync(fd.Sysfd)"),
		locateImport("syscall").remove()),
	fileEditsWithReason("an empty path is reported as not found", "os/file_open_wasip1.go",
		locateFunc("open").referenceTo("syscall.EINVAL").replace("syscall.ENOENT")),
	fileEditsWithReason("an empty path is reported as not found", wasiFiles,
		locateFunc("Stat").referenceTo("EINVAL").replace("ENOENT"),
		locateFunc("Lstat").referenceTo("EINVAL").replace("ENOENT")),
	fileEditsWithReason("new files and directories get the requested mode", wasiFiles,
		locateFunc("openat").ifWithConditionOn("O_CREATE").insertAtStart("WorldMode(perm)"),
		locateFunc("Mkdir").callOf("path_create_directory").insertBefore("WorldMode(perm)")),
	fileEditsWithReason("modes and owners work below an os.Root", wasiAt,
		locateFunc("Mkdirat").callOf("path_create_directory").insertBefore("syscall.WorldMode(mode)"),
		locateFunc("Fchmodat").returnValue().replace("syscall.WorldAttributes(dirfd, path, flags&AT_SYMLINK_NOFOLLOW == 0, int(mode), -1, -1)"),
		locateFunc("Fchownat").returnValue().replace("syscall.WorldAttributes(dirfd, path, flags&AT_SYMLINK_NOFOLLOW == 0, -1, uid, gid)")),
	fileEditsWithReason("Stat_t has the mode and the fields that it has on Linux", wasiFiles,
		locateFunc("setDefaultMode").replaceBody("st.worldLinux()"),
		locateDecl("Stat_t").field("Gid").wrap("", "; Rdev uint64; Blksize, Blocks int64; Atim, Mtim, Ctim Timespec")),
	fileEditsWithReason("os.Stat reports the mode of a file", "os/stat_wasip1.go",
		locateFunc("fillFileStatFromSys").ifWithConditionOn("syscall.FILETYPE_DIRECTORY").replace("fs.mode |= worldMode(fs.sys.Mode)")),
	fileEditsWithReason("the simulated machine keeps modes and owners", wasiFiles,
		editForEach(func(name string) nodeEdit { return locateFunc(name).remove() }, "Chmod", "Fchmod", "Chown", "Fchown", "Lchown")...),
	fileEditsWithReason("the simulated machine keeps the umask", wasiSyscalls,
		locateFunc("Umask").remove()),
)
