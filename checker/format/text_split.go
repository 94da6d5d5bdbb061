package format

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/checker"
)

// kindNamed returns the operation kind with the given name, or 0 if there is none.
func kindNamed(name string) checker.Kind {
	switch strings.ToLower(name) {
	case "read":
		return checker.Read
	case "write":
		return checker.Write
	case "delete":
		return checker.Delete
	case "swap", "cas":
		return checker.Swap
	case "append":
		return checker.Append
	case "list":
		return checker.ReadList
	}
	return 0
}

// kindName is the reverse of kindNamed.
func kindName(kind checker.Kind) string {
	if kind == checker.ReadList {
		return "list"
	}
	return kind.String()
}

// outcomeNamed returns the outcome with the given name, or 0 if there is none.
func outcomeNamed(name string) checker.Outcome {
	switch strings.ToLower(name) {
	case "unknown":
		return checker.Indeterminate
	case "failed":
		return checker.Failed
	case "unmet":
		return checker.Unmet
	}
	return 0
}

// outcomeName is the reverse of outcomeNamed.
func outcomeName(outcome checker.Outcome) string {
	if outcome == checker.Indeterminate {
		return "unknown"
	}
	return outcome.String()
}

// secondWordIsOperation reports whether the second word of a row is an operation kind, begin, commit or abort.
func secondWordIsOperation(row []string) bool {
	return len(row) >= 2 &&
		(kindNamed(row[1]) != 0 || slices.Contains([]string{"begin", "commit", "abort"}, strings.ToLower(row[1])))
}

// secondWordIsReadWriteOrDelete reports whether the second word of a row is read, write or delete.
func secondWordIsReadWriteOrDelete(row []string) bool {
	return len(row) >= 2 && kindNamed(row[1]) != 0 && kindNamed(row[1]) <= checker.Delete
}

// splitWords splits a line into words. If tabs, semicolons or commas surround the operation's name, the line is split
// at that separator, and otherwise at white space. The result may reuse the memory of row.
func splitWords(row []string, line string) ([]string, error) {
	spaced, spacedErr := splitAtSpace(row[:0], line)
	for _, comma := range "\t;," {
		if !strings.ContainsRune(line, comma) {
			continue
		}
		// In "a write k 1,list" the comma is part of the version.
		row, err := splitCSVLine(line, comma)
		if secondWordIsReadWriteOrDelete(row) ||
			secondWordIsOperation(row) && (!secondWordIsOperation(spaced) || strings.EqualFold(row[1], spaced[1])) {
			return row, err
		}
	}
	return spaced, spacedErr
}

// splitCSVLine splits a line of CSV with the given separator, and omits empty cells. On an error it also returns the
// cells before it.
func splitCSVLine(line string, comma rune) ([]string, error) {
	reader := csv.NewReader(strings.NewReader(line))
	reader.Comma, reader.TrimLeadingSpace = comma, true
	row, err := reader.Read()
	if wrong := (*csv.ParseError)(nil); errors.As(err, &wrong) {
		err = fmt.Errorf("%.100q: %w", line, wrong.Err)
	}
	for i := range row {
		row[i] = strings.TrimSpace(row[i])
	}
	return slices.DeleteFunc(row, func(cell string) bool { return cell == "" }), err
}

// splitAtSpace splits a line at white space. A quoted word uses the escapes of Go or JSON. A list in brackets counts as
// one word. On an error it also returns the words before it.
func splitAtSpace(row []string, line string) ([]string, error) {
	for line != "" {
		word, rest, err := line, "", error(nil)
		if len(row) == 3 && line[0] == '[' && kindNamed(row[1]) == checker.ReadList {
			_, rest, err = cutList(line)
			word = line[:len(line)-len(rest)]
		} else if line[0] == '"' {
			if word, rest, err = cutQuoted(line); err == nil && rest != "" && strings.TrimSpace(rest) == rest {
				err = fmt.Errorf("missing space after the closing quote in %.100q", line)
			}
		} else if end := strings.IndexFunc(line, unicode.IsSpace); end >= 0 {
			word, rest = line[:end], line[end:]
		}
		if err != nil {
			return row, err
		}
		row, line = append(row, word), strings.TrimSpace(rest)
	}
	return row, nil
}

// cutQuoted unquotes the quoted word at the start of text, and returns it and the rest of text.
func cutQuoted(text string) (word, rest string, err error) {
	quoted, err := strconv.QuotedPrefix(text)
	if err != nil {
		return "", "", fmt.Errorf("the quotes in %.100q are not closed", text)
	}
	word, err = strconv.Unquote(quoted)
	return word, text[len(quoted):], err
}

// cutList parses the bracketed list at the start of text, and returns its elements and the rest of text.
func cutList(text string) (elements []string, rest string, err error) {
	between := func(r rune) bool { return r == ',' || unicode.IsSpace(r) }
	rest, ok := strings.CutPrefix(text, "[")
	for ok {
		var element string
		rest = strings.TrimLeftFunc(rest, between)
		end := strings.IndexFunc(rest, func(r rune) bool { return r == ']' || between(r) })
		switch {
		case end < 0:
			ok = false
		case end == 0:
			return elements, rest[1:], nil
		case rest[0] == '"':
			if element, rest, err = cutQuoted(rest); err != nil {
				return nil, "", err
			}
		default:
			element, rest = rest[:end], rest[end:]
		}
		elements = append(elements, element)
	}
	return nil, "", fmt.Errorf("%.100q is not a list; write its elements in brackets, as in [1 2]", text)
}

// quoteWordIfNeeded returns text as one word of the text format, quoting it if necessary.
func quoteWordIfNeeded(text string) string {
	odd := func(r rune) bool {
		return r == ' ' || r == utf8.RuneError || !unicode.IsPrint(r) || strings.ContainsRune(`"#,;[]`, r)
	}
	if text != "" && !strings.ContainsFunc(text, odd) {
		return text
	}
	// If the word contains a comma followed by an operation name, the line would be parsed as CSV unless the comma is
	// escaped.
	quoted := strconv.Quote(text)
	for i, r := range quoted {
		if r != ',' && r != ';' {
			continue
		}
		next := strings.FieldsFunc(quoted[i:min(len(quoted), i+64)], odd)
		if len(next) == 0 || kindNamed(next[0]) != 0 {
			return strings.NewReplacer(",", `\x2c`, ";", `\x3b`).Replace(quoted)
		}
	}
	return quoted
}
