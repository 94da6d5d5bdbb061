// Package release holds the table of releases. Programs use it to print their version, nodes to compare versions, and
// tools to find the commit of an earlier release.
package release

import (
	"fmt"
	"strconv"
	"strings"
)

// Number is a release number: major, minor and patch, with three decimal digits each. Later releases have greater
// numbers. Zero means unknown.
type Number uint32

// The numbers of the releases.
const (
	V010 Number = 1_000
	V020 Number = 2_000
	V030 Number = 3_000
	V040 Number = 4_000
	V050 Number = 5_000
	V060 Number = 6_000
	V070 Number = 7_000
	V080 Number = 8_000

	// Current is the release number of this source tree. It changes with every release, so a format or a protocol
	// must name a Feature instead.
	Current = V080
	// Formats is the latest release that has added a format which a cluster may use only once all members know it.
	Formats = V080
	// OldestPeer is the oldest release that can share a cluster with Current.
	OldestPeer = V070

	// Unrecorded is the minimum release of a cluster whose configuration has none.
	Unrecorded = V040
)

// Release describes one release of Sequitur: its number, its git commit and its date.
type Release struct {
	Number Number
	Commit string // "" for Current, since a commit cannot contain its own hash
	Date   string // or "unreleased"
}

// All returns the releases, the oldest first. CONTRIBUTING.md lists the steps for a new one.
func All() []Release {
	return []Release{
		{V010, "931a961", "2026-11-29"},
		{V020, "8fa7afb", "2026-12-20"},
		{V030, "1a87b9e", "2026-12-21"},
		{V040, "6188110", "2026-12-26"},
		{V050, "109f8ed3", "2026-12-29"},
		{V060, "08937433", "2027-01-01"},
		{V070, "96c29725", "2027-01-09"},
		{V080, "", "unreleased"},
	}
}

// Earlier returns the releases before Current, the oldest first.
func Earlier() []Release {
	all := All()
	return all[:len(all)-1]
}

// Last returns the latest release before Current.
func Last() Release {
	earlier := Earlier()
	return earlier[len(earlier)-1]
}

// Tag returns the git tag of the release.
func (r Release) Tag() string { return "v" + r.Number.String() }

// String formats the number like "0.4.0".
func (n Number) String() string {
	return fmt.Sprintf("%d.%d.%d", n/1_000_000, n/1000%1000, n%1000)
}

// Parse parses the output of String, even for a release that is not in the table. It returns zero for any other text.
func Parse(text string) (n Number) {
	for part := range strings.SplitSeq(text, ".") {
		digits, _ := strconv.ParseUint(part, 10, 16) // the comparison below catches all errors
		n = n*1000 + Number(digits)
	}
	if n.String() != text {
		return 0
	}
	return n
}
