package format

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// openDirectory opens a history that is stored in a directory: either a file with a conventional name such as
// history.edn, or else one log file per session.
func openDirectory(path string, f Format) (*Reader, error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, withoutPath(err)
	}
	var histories, logs []string
	usual := []string{"history.bincode", "history.edn", "history.jsonl", "history.json", "history.txt"}
	for _, entry := range entries {
		switch name := normalizeFileName(entry.Name()); {
		case entry.IsDir(), strings.HasPrefix(name, "."):
		case slices.Contains(usual, name):
			histories = append(histories, entry.Name())
		case strings.HasSuffix(name, ".log"):
			logs = append(logs, entry.Name())
		}
	}
	if len(histories) > 0 && f != Cobra && f != Viper {
		name := slices.MinFunc(histories, func(a, b string) int {
			return slices.Index(usual, normalizeFileName(a)) - slices.Index(usual, normalizeFileName(b))
		})
		return openFileInDirectory(path, name, f)
	}
	// T2.log comes before T10.log.
	slices.SortFunc(logs, func(a, b string) int {
		return cmp.Or(len(normalizeFileName(a))-len(normalizeFileName(b)), strings.Compare(a, b))
	})
	if f == Auto {
		if f = detectSessionLogFormat(path, logs); f == Auto && allLogsEmpty(path, logs) {
			f = Cobra // any format will do for reporting ErrEmpty
		}
	}
	if len(logs) == 0 || f != Cobra && f != Viper {
		return nil, errors.New("is a directory")
	}
	r := &Reader{format: f, bound: math.MaxInt}
	p := &sessionLogsParser{format: f, out: &r.out, directory: path, names: logs}
	r.parser, r.closer, r.out.whole = p, p, true
	return r, nil
}

// normalizeFileName returns the name of a file in lower case, without a compression extension.
func normalizeFileName(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name), ".gz"), ".zst")
}

// openFileInDirectory reads one file of a directory.
func openFileInDirectory(directory, name string, f Format) (*Reader, error) {
	path := filepath.Join(directory, name)
	if info, err := os.Stat(path); err == nil && info.IsDir() { // a link
		return nil, withFileName(name, errors.New("is a directory"))
	}
	r, err := Open(path, f)
	if err != nil {
		return nil, withFileName(name, err)
	}
	r.file = name
	return r, nil
}

// detectSessionLogFormat returns Cobra or Viper if one of the logs has that format, or else Auto.
func detectSessionLogFormat(directory string, logs []string) Format {
	for _, name := range logs {
		file, err := os.Open(filepath.Join(directory, name))
		if err != nil {
			continue
		}
		_, f, err := openInput(file, Auto)
		file.Close()
		if err == nil && (f == Cobra || f == Viper) {
			return f
		}
	}
	return Auto
}

func allLogsEmpty(directory string, logs []string) bool {
	return !slices.ContainsFunc(logs, func(name string) bool {
		info, err := os.Stat(filepath.Join(directory, name))
		return err != nil || info.Size() > 0 || !isDigits(strings.TrimSuffix(name[1:], ".log"))
	})
}

// withFileName adds to err the name of the file, within a directory, in which it occurred.
func withFileName(name string, err error) error {
	if name == "" || errors.Is(err, io.EOF) || errors.Is(err, ErrEmpty) {
		return err
	}
	if placed := (*Error)(nil); errors.As(err, &placed) {
		placed.File = name
		return placed
	}
	return fmt.Errorf("%s: %w", quoteWordIfNeeded(name), withoutPath(err))
}

// sessionLogsParser reads the logs of Cobra or Viper, one for each session.
type sessionLogsParser struct {
	format    Format
	out       *parserOutput
	directory string
	names     []string // of the logs that have not been opened

	name string // of the open log
	file *os.File
	log  parser
}

func newSessionLogParser(f Format, in *inputBuffer, out *parserOutput, name string) parser {
	if f == Cobra {
		return &cobraParser{in: in, out: out, session: out.sessionNumber([]byte(name))}
	}
	return &viperParser{valueScanner: newValueScanner(in, true), out: out, session: out.sessionNumber([]byte(name))}
}

func (p *sessionLogsParser) parseNext() error {
	if p.log == nil {
		return p.openNextLog()
	}
	err := p.log.parseNext()
	if err == nil {
		return nil
	}
	if err = withFileName(p.name, err); errors.Is(err, io.EOF) || p.out.tolerateTruncation(err) {
		return p.Close()
	}
	return err
}

func (p *sessionLogsParser) openNextLog() (err error) {
	if len(p.names) == 0 {
		return io.EOF
	}
	p.name, p.names = p.names[0], p.names[1:]
	if p.file, err = os.Open(filepath.Join(p.directory, p.name)); err != nil {
		return withFileName(p.name, err)
	}
	in, _, err := openInput(p.file, p.format)
	if err != nil {
		return withFileName(p.name, err)
	}
	session, _, _ := strings.Cut(p.name, ".")
	if _, taken := p.out.numbers[session]; taken {
		session = p.name
	}
	p.log = newSessionLogParser(p.format, in, p.out, session)
	return nil
}

func (p *sessionLogsParser) finish(ops []checker.Operation) {
	if p.format == Viper {
		inferViperInitialValues(p.out, ops)
	}
}

// Close closes the open log.
func (p *sessionLogsParser) Close() error {
	file := p.file
	if p.file, p.log = nil, nil; file == nil {
		return nil
	}
	return file.Close()
}
