package planted

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
)

// LineRanges maps file paths, relative to the module root, to half-open ranges of line numbers.
type LineRanges map[string][][2]int

// Has reports whether a line is in one of the ranges.
func (l LineRanges) Has(file string, line int) bool {
	for _, r := range l[file] {
		if r[0] <= line && line < r[1] {
			return true
		}
	}
	return false
}

// ChangedSince uses git to find the lines under a directory that were added or modified since a commit. The working
// directory must be the module root.
func ChangedSince(ctx context.Context, commit, dir string) (LineRanges, error) {
	output, err := exec.CommandContext(ctx, "git", "diff", "--unified=0", "--no-renames", "--no-color", "--no-ext-diff", commit, "--", dir).Output()
	if err != nil {
		return nil, fmt.Errorf("planted: git diff since %s failed: %w", commit, err)
	}
	changed, file := make(LineRanges), ""
	for line := range strings.Lines(string(output)) {
		if name, ok := strings.CutPrefix(line, "+++ b/"); ok {
			file = strings.TrimSpace(name)
		}
		if !strings.HasPrefix(line, "@@ ") {
			continue
		}
		_, added, _ := strings.Cut(line, " +")
		added, _, _ = strings.Cut(added, " ")
		from, count, several := strings.Cut(added, ",")
		first, err := strconv.Atoi(from)
		if err != nil {
			return nil, fmt.Errorf("planted: cannot parse git diff line %q: %w", line, err)
		}
		n := 1
		if several {
			if n, err = strconv.Atoi(count); err != nil {
				return nil, fmt.Errorf("planted: cannot parse git diff line %q: %w", line, err)
			}
		}
		changed[file] = append(changed[file], [2]int{first, first + n})
	}
	return changed, nil
}
