// Package version says which release a program is, in the same words for all programs.
package version

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/sequitur-kv/sequitur/core/release"
)

// Text is the number of the release. The commit follows if the go command has stamped one into the
// program, and the release's tag is not on it: "0.4.0 (e2f9b66d01aa+dirty)".
func Text() string {
	stamp := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		stamp = info.Main.Version
	}
	return text(stamp)
}

func text(stamp string) string {
	number := release.Current.String()
	if stamp == "" || stamp == "(devel)" || stamp == "v"+number {
		return number
	}
	return number + " (" + stamp[strings.LastIndexByte(stamp, '-')+1:] + ")" // a pseudo-version ends with the commit
}

// Line is what a program prints for --version.
func Line(program string, more ...string) string {
	facts := append([]string{Text()}, more...)
	return fmt.Sprintf("%s %s, %s %s/%s\n", program, strings.Join(facts, ", "), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
