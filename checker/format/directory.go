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

// openDirectory reads the file of a directory that has the usual name of a history, or else the
// logs of sessions in it.
func openDirectory(path string, f Format) (*Reader, error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, withoutPath(err)
	}
	var histories, logs []string
	usual := []string{"history.bincode", "history.edn", "history.jsonl", "history.json", "history.txt"}
	for _, entry := range entries {
		switch name := plainName(entry.Name()); {
		case entry.IsDir(), strings.HasPrefix(name, "."):
		case slices.Contains(usual, name):
			histories = append(histories, entry.Name())
		case strings.HasSuffix(name, ".log"):
			logs = append(logs, entry.Name())
		}
	}
	if len(histories) > 0 && f != Cobra && f != Viper {
		name := slices.MinFunc(histories, func(a, b string) int {
			return slices.Index(usual, plainName(a)) - slices.Index(usual, plainName(b))
		})
		return openWithin(path, name, f)
	}
	// T2.log comes before T10.log.
	slices.SortFunc(logs, func(a, b string) int {
		return cmp.Or(len(plainName(a))-len(plainName(b)), strings.Compare(a, b))
	})
	if f == Auto {
		if f = detectLogs(path, logs); f == Auto && allEmpty(path, logs) {
			f = Cobra // any format will do for reporting ErrEmpty
		}
	}
	if len(logs) == 0 || f != Cobra && f != Viper {
		return nil, errors.New("is a directory")
	}
	r := &Reader{format: f, bound: math.MaxInt}
	p := &logsParser{format: f, out: &r.out, directory: path, names: logs}
	r.parser, r.closer, r.out.whole = p, p, true
	return r, nil
}

// plainName returns the name of a file in lower case, without a compression extension.
func plainName(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name), ".gz"), ".zst")
}

// openWithin reads one file of a directory.
func openWithin(directory, name string, f Format) (*Reader, error) {
	path := filepath.Join(directory, name)
	if info, err := os.Stat(path); err == nil && info.IsDir() { // a link
		return nil, inFile(name, errors.New("is a directory"))
	}
	r, err := Open(path, f)
	if err != nil {
		return nil, inFile(name, err)
	}
	r.file = name
	return r, nil
}

// detectLogs returns Cobra or Viper if one of the logs has that format, or else Auto.
func detectLogs(directory string, logs []string) Format {
	for _, name := range logs {
		file, err := os.Open(filepath.Join(directory, name))
		if err != nil {
			continue
		}
		_, f, err := prepare(file, Auto)
		file.Close()
		if err == nil && (f == Cobra || f == Viper) {
			return f
		}
	}
	return Auto
}

func allEmpty(directory string, logs []string) bool {
	return !slices.ContainsFunc(logs, func(name string) bool {
		info, err := os.Stat(filepath.Join(directory, name))
		return err != nil || info.Size() > 0 || !isDigits(strings.TrimSuffix(name[1:], ".log"))
	})
}

// inFile adds the name of a file of a directory to an error.
func inFile(name string, err error) error {
	if name == "" || errors.Is(err, io.EOF) || errors.Is(err, ErrEmpty) {
		return err
	}
	if placed := (*Error)(nil); errors.As(err, &placed) {
		placed.File = name
		return placed
	}
	return fmt.Errorf("%s: %w", word(name), withoutPath(err))
}

// logsParser reads the logs of Cobra or Viper, one for each session.
type logsParser struct {
	format    Format
	out       *output
	directory string
	names     []string // of the logs that have not been opened

	name string // of the open log
	file *os.File
	log  parser
}

func newSessionLog(f Format, in *input, out *output, name string) parser {
	if f == Cobra {
		return &cobraParser{in: in, out: out, session: out.session([]byte(name))}
	}
	return &viperParser{scanner: newScanner(in, true), out: out, session: out.session([]byte(name))}
}

func (p *logsParser) step() error {
	if p.log == nil {
		return p.openNext()
	}
	err := p.log.step()
	if err == nil {
		return nil
	}
	if err = inFile(p.name, err); errors.Is(err, io.EOF) || p.out.tolerateTruncation(err) {
		return p.Close()
	}
	return err
}

func (p *logsParser) openNext() (err error) {
	if len(p.names) == 0 {
		return io.EOF
	}
	p.name, p.names = p.names[0], p.names[1:]
	if p.file, err = os.Open(filepath.Join(p.directory, p.name)); err != nil {
		return inFile(p.name, err)
	}
	in, _, err := prepare(p.file, p.format)
	if err != nil {
		return inFile(p.name, err)
	}
	session, _, _ := strings.Cut(p.name, ".")
	if _, taken := p.out.numbers[session]; taken {
		session = p.name
	}
	p.log = newSessionLog(p.format, in, p.out, session)
	return nil
}

func (p *logsParser) finish(ops []checker.Operation) {
	if p.format == Viper {
		finishViper(p.out, ops)
	}
}

// Close closes the open log.
func (p *logsParser) Close() error {
	file := p.file
	if p.file, p.log = nil, nil; file == nil {
		return nil
	}
	return file.Close()
}
