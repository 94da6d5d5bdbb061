package judgecmd

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/format"
)

const (
	maxAttempts = 100
	minMemory   = 16 << 20
)

// levelsFlag is the value of --level, which may be repeated.
type levelsFlag struct {
	all   bool
	named []checker.Level
}

func (l *levelsFlag) isSet() bool  { return l.all || len(l.named) > 0 }
func (*levelsFlag) Type() string   { return "levels" }
func (*levelsFlag) String() string { return "" }

func (l *levelsFlag) Set(text string) error {
	for name := range strings.SplitSeq(text, ",") {
		if strings.EqualFold(strings.TrimSpace(name), "all") {
			l.all = true
		} else if level, err := checker.ParseLevel(name); err != nil {
			return fmt.Errorf("%w, or all", err)
		} else if !slices.Contains(l.named, level) {
			l.named = append(l.named, level)
		}
	}
	if l.all && len(l.named) > 0 {
		return errors.New(`the value "all" cannot be combined with the names of specific consistency levels`)
	}
	return nil
}

// formatFlagValue is the value of a flag that names a format.
type formatFlagValue struct{ value format.Format }

func (*formatFlagValue) Type() string     { return "format" }
func (f *formatFlagValue) String() string { return string(f.value) }

func (f *formatFlagValue) Set(text string) (err error) {
	f.value, err = format.Parse(text)
	return err
}

// countFlag is a flag value that holds a positive integer, or 0 if it is not set.
type countFlag struct{ value, most int64 }

func (*countFlag) Type() string     { return "count" }
func (c *countFlag) String() string { return strconv.FormatInt(c.value, 10) }

func (c *countFlag) Set(text string) error {
	n, err := strconv.ParseFloat(text, 64)
	switch {
	case c.most > 0 && !(n >= 1 && n <= float64(c.most) && n == math.Trunc(n)):
		return fmt.Errorf("the value must be a whole number from 1 to %d", c.most)
	case err != nil || !(n >= 1 && n <= 1e18 && n == math.Trunc(n)):
		return errors.New("the value must be a whole number from 1 to 1e18")
	}
	c.value = int64(n)
	return nil
}

// sizeFlag is a flag value that holds a number of bytes, or 0 if it is not set.
type sizeFlag struct {
	bytes int64
	text  string // as it was given
}

func (*sizeFlag) Type() string     { return "size" }
func (s *sizeFlag) String() string { return s.text }

func (s *sizeFlag) Set(text string) error {
	digits := strings.TrimRightFunc(text, unicode.IsLetter)
	unit, known := map[string]float64{
		"": 1, "b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
		"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
		"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
		"k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40,
	}[strings.ToLower(text[len(digits):])]
	n, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	switch {
	case err != nil || !known || n*unit > 1<<60:
		return errors.New("the value must be a size such as 300MiB or 2GB")
	case n*unit < minMemory:
		return fmt.Errorf("the memory limit must be at least %dMiB; use a size such as 300MiB or 2GB", minMemory>>20)
	}
	s.bytes, s.text = int64(n*unit), text
	return nil
}
