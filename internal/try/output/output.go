// Package output writes all terminal output and files of the try command. It masks secrets in printed text, escapes
// sequences that a terminal or a CI system would interpret, and refuses to save a secret in a file.
//
// A test fails if other code of the command uses the standard streams or writes a file.
package output

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"golang.org/x/term"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// A Writer writes lines of text with secrets masked and control characters escaped. It buffers an incomplete line, so
// that a secret is masked even if it is split across several writes. It is safe for concurrent use.
type Writer struct {
	secrets  *secret.Set
	terminal bool

	mutex   sync.Mutex
	to      io.Writer
	pending []byte
	key     string // the lines so far of a private key that has begun and not ended
	quiet   bool   // see OmitStatusLines
}

// NewWriter returns a Writer that masks the secrets of a set, including those that are added later.
func NewWriter(to io.Writer, secrets *secret.Set) *Writer {
	file, isFile := to.(*os.File)
	return &Writer{to: to, secrets: secrets, terminal: isFile && term.IsTerminal(int(file.Fd()))}
}

// Write implements io.Writer.
func (w *Writer) Write(data []byte) (int, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.pending = append(w.pending, data...)
	return len(data), w.writePending(bytes.LastIndexByte(w.pending, '\n') + 1)
}

// Flush writes any buffered text that does not end in a newline yet.
func (w *Writer) Flush() error {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.writePending(len(w.pending))
}

// writePending writes the first n bytes of the buffered text.
func (w *Writer) writePending(n int) error {
	if n == 0 {
		return nil
	}
	text := string(w.pending[:n])
	if w.pending = w.pending[n:]; w.key != "" {
		w.secrets.AddOutput(w.key + text)
	}
	w.key = secret.UnfinishedKey(w.key + text)
	_, err := io.WriteString(w.to, w.sanitize(text))
	return err
}

// sanitize returns text with its secrets masked, control characters escaped and styles applied.
func (w *Writer) sanitize(text string) string {
	var b strings.Builder
	for i, piece := range strings.Split(text, styleMarker) {
		if i%2 == 1 {
			b.WriteString("\x1b[" + piece + "m")
		} else {
			b.WriteString(escapeText(w.secrets.Mask(plain(piece))))
		}
	}
	return b.String()
}

// IsTerminal reports whether w writes to a terminal, where ShowStatus redraws its line in place.
func (w *Writer) IsTerminal() bool { return w.terminal }

// OmitStatusLines makes ShowStatus print nothing, unless w writes to a terminal.
func (w *Writer) OmitStatusLines() {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.quiet = true
}

// ShowStatus shows a progress line. On a terminal it replaces the previous one, and "" erases it. Otherwise it prints a
// new line.
func (w *Writer) ShowStatus(line string) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	switch line = strings.ReplaceAll(w.sanitize(line), "\n", " "); {
	case w.terminal:
		line = "\r\x1b[K" + line
	case w.quiet:
		return
	case line != "":
		line += "\n"
	}
	_, _ = io.WriteString(w.to, line) // the result is still printed if progress cannot be
}

var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// WriteJSON writes a value as indented JSON. It masks each string separately, so the document stays valid.
func (w *Writer) WriteJSON(value any) error { return w.writeJSON(value, "  ") }

// WriteJSONLine is like WriteJSON, but writes a single line.
func (w *Writer) WriteJSONLine(value any) error { return w.writeJSON(value, "") }

func (w *Writer) writeJSON(value any, indent string) error {
	document, err := words.JSON(value, indent)
	if err != nil {
		return err
	}
	document = jsonString.ReplaceAllStringFunc(document, func(quoted string) string {
		var text string
		_ = json.Unmarshal([]byte(quoted), &text)               // it has just been encoded
		quoted, _ = words.JSON(w.secrets.Mask(plain(text)), "") // a string always encodes
		return escapeJSON(quoted)
	})
	w.mutex.Lock()
	defer w.mutex.Unlock()
	_, err = io.WriteString(w.to, document+"\n")
	return err
}

// CreateFile saves text in a new file. It fails if the file exists or if the text contains a secret.
func CreateFile(path, text string, secrets *secret.Set) error {
	return writeFile(path, text, secrets, os.O_EXCL, 0o644)
}

// ReplaceFile is like CreateFile, but overwrites an existing file.
func ReplaceFile(path, text string, secrets *secret.Set) error {
	return writeFile(path, text, secrets, os.O_TRUNC, 0o644)
}

// ReplacePrivateFile is like ReplaceFile, but only the owner can read a new file.
func ReplacePrivateFile(path, text string, secrets *secret.Set) error {
	return writeFile(path, text, secrets, os.O_TRUNC, 0o600)
}

// writeFile writes text to the file at path, which it opens with openFlag in addition to the usual flags. If text
// contains a secret, it fails instead of masking it, because masking would corrupt the code or data in the file.
func writeFile(path, text string, secrets *secret.Set, openFlag int, mode os.FileMode) error {
	if leaked := secrets.FindLeak(text); leaked != nil {
		return fmt.Errorf("%s was not written: it would contain the secret %s from %s", path, leaked.Variable, leaked.Origin)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|openFlag, mode)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}

// Truncate returns the first lines of a text. A panic has its message there.
func Truncate(text string) string {
	const limit = 16
	all := strings.SplitN(text, "\n", limit+1)
	if len(all) > limit {
		all[limit] = "…"
	}
	return strings.Join(all, "\n")
}
