//go:build unix

package outside

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"
)

// nobody is the user ID for servers that root starts. Postgres does not run as root, and no simulated program should
// gain root's access through a server.
const nobody = 65534

// chownToServerUser makes the user that runs the servers the owner of dir.
func chownToServerUser(dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return os.Chown(dir, nobody, nobody)
}

// runAsServerUser makes cmd run as the server's user, in its own process group so that Ctrl-C does not reach it.
func runAsServerUser(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
}

// startWatchdog starts a watchdog that stops the server and removes dir if this process is killed. The returned
// function cancels the watchdog.
func startWatchdog(server *os.Process, dir string) func() {
	cmd := exec.Command("sh", "-c", `read -r line || { kill -QUIT "$0"; sleep 1; kill -KILL "$0"; rm -rf "$1"; }`, strconv.Itoa(server.Pid), dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	pipe, err := cmd.StdinPipe()
	if err != nil || cmd.Start() != nil {
		return func() {}
	}
	return func() {
		_, _ = pipe.Write([]byte("\n")) // fails only if the watchdog has exited
		_ = cmd.Wait()
	}
}

// stopServer stops a server without preserving its data. On SIGQUIT, Postgres releases its shared memory.
func stopServer(server *os.Process, ended <-chan struct{}) {
	_ = server.Signal(syscall.SIGQUIT) // it may have exited already
	select {
	case <-ended:
	case <-time.After(time.Second):
		_ = server.Kill()
		<-ended
	}
}
