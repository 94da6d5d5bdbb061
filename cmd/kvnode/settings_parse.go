package main

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// setting is a flag with an equivalent environment variable.
type setting struct {
	flag  string
	field any // destination of the value; see parse
	usage string
}

func variableOf(flag string) string { return strings.ToUpper(strings.ReplaceAll(flag, "-", "_")) }

// addFlags defines a flag on command for each setting.
func addFlags(command *cobra.Command, settings []setting) {
	for _, s := range settings {
		usage := s.usage + " [" + variableOf(s.flag) + "]"
		if _, ok := s.field.(*bool); ok {
			command.Flags().VarPF(new(boolText), s.flag, "", usage).NoOptDefVal = "true"
		} else {
			command.Flags().String(s.flag, "", usage)
		}
		if older := olderSettings[s.flag]; older != "" {
			addFlags(command, []setting{{flag: older, field: s.field}})
			command.Flags().Lookup(older).Hidden = true
		}
	}
}

// boolText is the value of a boolean flag. It shows as a boolean in the help, but keeps the raw text, so that the flag
// is parsed like its variable: the value may be quoted, and an empty value overrides the variable.
type boolText string

func (b *boolText) String() string { return string(*b) }
func (b *boolText) Type() string   { return "bool" }

func (b *boolText) Set(text string) error {
	*b = boolText(text)
	return nil
}

// selectSettings returns the settings with the given flags.
func selectSettings(settings []setting, flags ...string) []setting {
	return slices.DeleteFunc(settings, func(s setting) bool { return !slices.Contains(flags, s.flag) })
}

// settingSource looks up settings. A flag overrides its variable. It strips quotes around a value, which some
// container tools leave in, as well as white space and a byte order mark from a file.
type settingSource struct {
	cmd    *cobra.Command
	getenv func(string) string
}

// text returns the value of a setting, or "" if it is not set, and the name of the flag or variable that it came
// from.
func (s settingSource) text(flag string) (value, name string) {
	if given := givenFlag(s.cmd, flag); given != "" {
		return s.flagText(given), "--" + given
	}
	return s.variable(flag)
}

func (s settingSource) flagText(flag string) string {
	return unquote(s.cmd.Flags().Lookup(flag).Value.String())
}

// variable is like text, but ignores the flag.
func (s settingSource) variable(flag string) (value, name string) {
	for _, name := range namesOf(flag) {
		if value := unquote(s.getenv(variableOf(name))); value != "" {
			return value, variableOf(name)
		}
	}
	return "", variableOf(flag)
}

// invalidValue returns the error for an invalid value of flag.
func (s settingSource) invalidValue(flag, expected string) error {
	text, name := s.text(flag)
	return usagef("%s is %q; %s", name, text, expected)
}

// fill parses each setting that is set into its field.
func (s settingSource) fill(settings []setting) error {
	for _, one := range settings {
		if text, _ := s.text(one.flag); text != "" {
			if expected, ok := parse(text, one.field); !ok {
				return s.invalidValue(one.flag, expected)
			}
		}
	}
	return nil
}

// unsupportedType is returned by parse for a field of an unknown type.
const unsupportedType = "the setting has an unsupported type"

// parse parses text into field according to the field's type. expected describes a valid value, for the error
// message.
func parse(text string, field any) (expected string, ok bool) {
	var err error
	switch field := field.(type) {
	case *string:
		*field = text
	case *[]string:
		for item := range strings.SplitSeq(text, ",") {
			if item = strings.TrimSpace(item); item != "" && !slices.Contains(*field, item) {
				*field = append(*field, item)
			}
		}
	case *bool:
		*field, err = strconv.ParseBool(text)
		return "true or false is expected", err == nil
	case *int:
		*field, err = strconv.Atoi(text)
		return "a positive integer is expected", err == nil && *field >= 1
	case *time.Duration:
		*field, err = time.ParseDuration(text)
		if seconds, bad := strconv.ParseFloat(text, 64); bad == nil && seconds <= 1e9 {
			*field, err = time.Duration(seconds*float64(time.Second)), nil
		}
		return "a duration such as 8s, 500ms or 1m is expected", err == nil && *field >= 0
	case sizeField:
		n, ok := parseSize(text)
		return sizeHint, ok && n >= 1 && field(n)
	default:
		return unsupportedType, false
	}
	return "", true
}

// sizeField stores a number of bytes, and reports whether it fits.
type sizeField func(bytes uint64) bool

// size marks a field as a number of bytes, which can have a unit.
func size[T int | int64 | uint64](field *T) sizeField {
	return func(bytes uint64) bool {
		*field = T(bytes)
		return bytes <= math.MaxInt64 && uint64(*field) == bytes
	}
}

func unquote(text string) string {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")) // UTF-8 byte order mark
	for _, quote := range []string{`"`, `'`} {
		if len(text) >= 2 && strings.HasPrefix(text, quote) && strings.HasSuffix(text, quote) {
			return strings.TrimSpace(text[1 : len(text)-1])
		}
	}
	return text
}
