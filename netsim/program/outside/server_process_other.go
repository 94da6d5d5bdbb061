//go:build !unix && !js && !wasip1

package outside

import (
	"errors"
	"os"
	"os/exec"
)

func chownToServerUser(string) error {
	return errors.New("starting a server is supported only on Unix; connect to a running server instead")
}

func runAsServerUser(*exec.Cmd) {}

func startWatchdog(*os.Process, string) func() { return func() {} }

func stopServer(server *os.Process, ended <-chan struct{}) {
	_ = server.Kill() // it may have exited already
	<-ended
}
