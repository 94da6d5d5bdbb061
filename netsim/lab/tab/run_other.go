//go:build !js

package tab

import (
	"fmt"
	"os"
)

// Run serves a Lab to the page that loaded this program. Outside a browser, it prints instructions and exits.
func Run(Lab) {
	fmt.Fprintln(os.Stderr, "This program runs in a browser. To open it, run: go run github.com/sequitur-kv/sequitur/cmd/tab@latest PACKAGE")
	os.Exit(2)
}
