//go:build !unix && !js && !wasip1

package outside

import (
	"errors"
	"os"
	"os/exec"
)

func handOver(string) error {
	return errors.New("servers are started on Unix only; name one that runs")
}

func detach(*exec.Cmd) {}

func guard(*os.Process, string) func() { return func() {} }

func end(server *os.Process, ended <-chan struct{}) {
	_ = server.Kill() // it may have exited already
	<-ended
}
