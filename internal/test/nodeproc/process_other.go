//go:build !linux

package nodeproc

import (
	"os"
	"os/exec"
)

func killWithParent(*exec.Cmd) {}

func checkDelivered(int, os.Signal) error { return nil }
