// Package registry starts goroutines while it is initialized, as the client of Prometheus does.
package registry

import (
	"os"
	_ "testing" // a go statement is an interruption point only after its initialization
)

func init() {
	done := make(chan bool)
	go close(done)
	<-done
	if os.Getenv("REGISTRY_DAEMON") != "" {
		go func() { select {} }()
	}
}
