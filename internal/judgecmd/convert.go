package judgecmd

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/format"
)

// extensions lists the file extensions that identify a history format. It omits .json and .log, because several formats
// use them.
var extensions = []struct {
	name   string
	format format.Format
}{
	{".txt", format.Text}, {".jsonl", format.JSONLines}, {".ndjson", format.JSONLines},
	{".edn", format.EDN}, {".bincode", format.DBCop}, {".hist", format.DBCopText},
}

func extensionNames() string {
	var names []string
	for _, e := range extensions {
		names = append(names, e.name)
	}
	return strings.Join(names, ", ")
}

// convertCommand holds the flags and state of the convert command.
type convertCommand struct {
	console
	source inputOptions
	to     formatFlagValue
}

func (c *convertCommand) run(in, out string) (int, error) {
	to, compression, err := c.outputFormat(out)
	if err == nil && out != "-" {
		err = validateOutputPath(out, in, c.in)
	}
	if err != nil {
		return 0, fmt.Errorf("%s: %w", quoteIfUnprintable(out), err)
	}
	defer c.source.memory.configureGC()()
	l, err := c.source.load(in, c.in)
	if errors.Is(err, errMemoryLimit) {
		c.warn(in, err.Error())
		return ExitUndecided, nil
	} else if err != nil {
		return 0, fmt.Errorf("%s: %w", quoteIfUnprintable(in), err)
	}
	for _, remark := range l.remarks {
		c.warn(in, remark)
	}
	history, remarks := format.Adapt(to, l.history)
	write := func(w io.Writer) error { return writeCompressed(w, compression, to, history) }
	switch {
	case to == format.Cobra:
		err = c.files.writeDirectory(out, func(dir string) error { return format.WriteDir(dir, to, history) })
	case out == "-":
		err = withoutPath(write(c.out))
	default:
		err = c.files.writeFile(out, write)
	}
	if err != nil {
		return 0, fmt.Errorf("%s: %s", quoteIfUnprintable(out), replaceAPINamesWithFlags(err.Error()))
	}
	for _, remark := range remarks {
		c.warn(out, remark)
	}
	return ExitHolds, nil
}

// outputFormat returns the format to write, and the extension that selects the compression, if any.
func (c *convertCommand) outputFormat(out string) (to format.Format, compression string, err error) {
	name := strings.ToLower(out)
	if extension := filepath.Ext(name); extension == ".gz" || extension == ".zst" {
		name, compression = strings.TrimSuffix(name, extension), extension
	}
	if to = c.to.value; to == format.Cobra && (out == "-" || compression != "") {
		return "", "", errors.New("the cobra format is written as a directory, so the output cannot be standard output or a .gz or .zst file")
	} else if to != "" && to != format.Auto {
		return to, compression, nil
	}
	for _, e := range extensions {
		if filepath.Ext(name) == e.name {
			return e.format, compression, nil
		}
	}
	return "", "", fmt.Errorf("cannot infer the format from the file name; add --to with one of %s", strings.Join(formatNames(), ", "))
}

func writeCompressed(w io.Writer, compression string, f format.Format, h checker.History) (err error) {
	var compressor io.WriteCloser
	switch compression {
	case ".gz":
		compressor = gzip.NewWriter(w)
	case ".zst":
		if compressor, err = zstd.NewWriter(w, zstd.WithEncoderConcurrency(1)); err != nil {
			return err
		}
	default:
		return format.Write(w, f, h)
	}
	if err := format.Write(compressor, f, h); err != nil {
		return err
	}
	return compressor.Close()
}
