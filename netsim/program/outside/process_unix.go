//go:build unix

package outside

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"
)

// nobody runs the servers that root starts. Postgres refuses to run as root, and no program should get that far.
const nobody = 65534

// handOver gives a folder to the user of the servers.
func handOver(dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return os.Chown(dir, nobody, nobody)
}

// detach gives a server its user, and a process group that Ctrl-C does not reach.
func detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
}

// guard has a server end, and its folder go, if this process is killed. The result calls that off.
func guard(server *os.Process, dir string) func() {
	cmd := exec.Command("sh", "-c", `read -r line || { kill -QUIT "$0"; sleep 1; kill -KILL "$0"; rm -rf "$1"; }`, strconv.Itoa(server.Pid), dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	pipe, err := cmd.StdinPipe()
	if err != nil || cmd.Start() != nil {
		return func() {}
	}
	return func() {
		_, _ = pipe.Write([]byte("\n")) // a guard that has ended needs no word
		_ = cmd.Wait()
	}
}

// end ends a server whose data nobody needs. Postgres gives back its shared memory at SIGQUIT.
func end(server *os.Process, ended <-chan struct{}) {
	_ = server.Signal(syscall.SIGQUIT) // it may have ended
	select {
	case <-ended:
	case <-time.After(time.Second):
		_ = server.Kill()
		<-ended
	}
}
