//go:build !js && !wasip1

package wasmbuild

import (
	"regexp"
	"slices"
	"strings"
)

// interpretedFlags are the flags of the go command that a build for the simulator extends or replaces. If they stayed
// in GOFLAGS, the build's own command line would override them.
var interpretedFlags = []string{"tags", "mod", "modfile", "overlay", "race"}

// goFlagsField matches one flag in GOFLAGS. A flag that contains spaces is quoted as a whole.
var goFlagsField = regexp.MustCompile(`"[^"]*"|'[^']*'|\S+`)

// splitGoFlags returns the flags in goFlags, the value of GOFLAGS, without their quotes.
func splitGoFlags(goFlags string) []string {
	flags := goFlagsField.FindAllString(goFlags, -1)
	for i, field := range flags {
		flags[i] = strings.Trim(field, `"'`)
	}
	return flags
}

// moveGoFlagsToArguments moves the interpretedFlags from goFlags, the value of GOFLAGS, to the front of arguments. As
// with the go command, the last occurrence of a flag wins, and arguments take precedence.
func moveGoFlagsToArguments(goFlags string, arguments []string) (remaining string, extended []string) {
	var kept []string
	for _, field := range slices.Backward(goFlagsField.FindAllString(goFlags, -1)) {
		flag := strings.Trim(field, `"'`)
		name, _, _ := strings.Cut(strings.TrimLeft(flag, "-"), "=")
		if !slices.Contains(interpretedFlags, name) {
			kept = slices.Insert(kept, 0, field)
		} else if given, _ := cutFlag(name, arguments); len(given) == 0 {
			arguments = append([]string{flag}, arguments...)
		}
	}
	return strings.Join(kept, " "), arguments
}

// buildTags returns the tags that the -tags flags in arguments set.
func buildTags(arguments []string) []string {
	lists, _ := cutFlag("tags", arguments)
	return strings.Fields(strings.ReplaceAll(strings.Join(lists, " "), ",", " "))
}
