//go:build !unix && !js && !wasip1

package outside

import (
	"errors"
	"os"
	"os/exec"
)

func handOver(string) error {
	return errors.New("starting a server is supported only on Unix; connect to a running server instead")
}

func detach(*exec.Cmd) {}

func guard(*os.Process, string) func() { return func() {} }

func end(server *os.Process, ended <-chan struct{}) {
	_ = server.Kill() // it may have exited already
	<-ended
}
