package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/base/keylist"
	"github.com/sequitur-kv/sequitur/internal/base/lines"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// keySelection selects the keys of an export.
type keySelection struct {
	prefix string
	after  string          // --after, or the last key of the export that is continued
	end    string          // empty for no upper bound
	listed map[string]bool // the keys of --keys that have yet to be exported; nil without that flag
}

func (s *keySelection) has(key string) bool {
	isInRange := key > s.after && (s.end == "" || key < s.end)
	return isInRange && strings.HasPrefix(key, s.prefix) && (s.listed == nil || s.listed[key])
}

// warnOfMissingKeys names the listed keys that were selected, but not exported.
func (s *keySelection) warnOfMissingKeys(stderr io.Writer) {
	var missing []string
	for key := range s.listed {
		if s.has(key) {
			missing = append(missing, key)
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		first := missing[:min(len(missing), maxReportedLines)]
		fmt.Fprintf(stderr, "warning: the source has no value for %s%s\n",
			words.Counted(len(missing), "listed key"), listKeys("first", first))
	}
}

// selectingSink passes only the selected keys to a sink.
type selectingSink struct {
	entrySink
	selection *keySelection

	// sourceTime is when the backup or snapshot was taken, or zero for directories. Keys that expire later are left for
	// their importer to judge, because this machine's clock may be wrong.
	sourceTime time.Time
}

func (s *selectingSink) begin(header backup.Header) error {
	s.sourceTime = header.Time
	return s.entrySink.begin(header)
}

func (s *selectingSink) add(e core.BackupEntry) error {
	if e.IsIdempotencyRecord() || !s.selection.has(e.Key) {
		return nil
	}
	return s.entrySink.add(e)
}

// readKeyList reads the file of --keys. Of the output of kvnode set-aside keys, it takes only the keys that are safe to
// import, and with includeUnknown those that may have been deleted.
func readKeyList(env environment, path string, includeUnknown bool) (map[string]bool, error) {
	file := os.Stdin
	if path != stdioName {
		opened, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer opened.Close()
		file = opened
	}
	text, err := lines.NewScanner(file)
	if err != nil {
		return nil, err
	}
	keys := map[string]bool{}
	skipped := 0
	for number := 1; text.Scan(); number++ {
		line := text.Text()
		if number == 1 {
			line = strings.TrimPrefix(line, "\ufeff")
		}
		switch key, label, hasLabel := keylist.ParseLine(line); {
		case lines.IsTooLong(text.Bytes()):
			return nil, fmt.Errorf("line %d is too long; put each key on its own line", number)
		case hasLabel && (label == keylist.Written || label == keylist.Unknown && includeUnknown):
			keys[key] = true
		case hasLabel:
			skipped++
		case strings.HasPrefix(line, `"`):
			key, err := strconv.Unquote(line)
			if err != nil {
				return nil, fmt.Errorf(`line %d begins with a quote, but is not a quoted key such as "a\tb"`, number)
			}
			keys[key] = true
		case line != "":
			keys[line] = true
		}
	}
	if skipped > 0 {
		fmt.Fprintf(env.stderr, "warning: skipped %s without the label %q; see kvnode set-aside --help\n",
			words.Counted(skipped, "listed key"), keylist.Written)
	}
	return keys, text.Err()
}
