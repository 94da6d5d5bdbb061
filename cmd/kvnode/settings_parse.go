package main

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// setting is one configuration option, which the user can set with either a flag or an environment variable.
type setting struct {
	flag  string
	field any // destination of the value; see parseSettingValue
	usage string
}

func envVarName(flag string) string { return strings.ToUpper(strings.ReplaceAll(flag, "-", "_")) }

// addSettingFlags defines a flag on command for each setting.
func addSettingFlags(command *cobra.Command, settings []setting) {
	for _, s := range settings {
		usage := s.usage + " [" + envVarName(s.flag) + "]"
		if _, ok := s.field.(*bool); ok {
			command.Flags().VarPF(new(rawBoolFlag), s.flag, "", usage).NoOptDefVal = "true"
		} else {
			command.Flags().String(s.flag, "", usage)
		}
	}
}

// rawBoolFlag is the value of a boolean flag. The help shows it as a boolean, but it stores the raw text, so that the
// flag is parsed in the same way as its environment variable: the value may be quoted, and an empty value overrides the
// variable.
type rawBoolFlag string

func (b *rawBoolFlag) String() string { return string(*b) }
func (b *rawBoolFlag) Type() string   { return "bool" }

func (b *rawBoolFlag) Set(text string) error {
	*b = rawBoolFlag(text)
	return nil
}

// selectSettings returns the settings with the given flags.
func selectSettings(settings []setting, flags ...string) []setting {
	return slices.DeleteFunc(settings, func(s setting) bool { return !slices.Contains(flags, s.flag) })
}

// settingSource looks up settings in the flags and the environment. A flag overrides its environment variable. Quotes
// around a value, which some container tools leave in, are removed, as are white space and a byte order mark.
type settingSource struct {
	cmd    *cobra.Command
	getenv func(string) string
}

// lookup returns the value of a setting, or "" if it is not set, and the name of the flag or variable that it came
// from.
func (s settingSource) lookup(flag string) (value, name string) {
	if s.cmd.Flags().Changed(flag) {
		return s.flagValue(flag), "--" + flag
	}
	return s.lookupEnvVar(flag)
}

// hasFlagValue reports whether the command line sets flag to a value that is not empty.
func (s settingSource) hasFlagValue(flag string) bool {
	return s.cmd.Flags().Changed(flag) && s.flagValue(flag) != ""
}

func (s settingSource) flagValue(flag string) string {
	return trimQuotesAndSpace(s.cmd.Flags().Lookup(flag).Value.String())
}

// lookupEnvVar returns the value of a setting's environment variable, or "" if it is not set, and the name of that
// variable.
func (s settingSource) lookupEnvVar(flag string) (value, name string) {
	name = envVarName(flag)
	return trimQuotesAndSpace(s.getenv(name)), name
}

// invalidValueError returns the error for an invalid value of flag.
func (s settingSource) invalidValueError(flag, expected string) error {
	text, name := s.lookup(flag)
	return usagef("%s is %q; %s", name, text, expected)
}

// parseIntoFields parses the value of every setting that the user has set, and stores it in the setting's field.
func (s settingSource) parseIntoFields(settings []setting) error {
	for _, one := range settings {
		if text, _ := s.lookup(one.flag); text != "" {
			if expected, ok := parseSettingValue(text, one.field); !ok {
				return s.invalidValueError(one.flag, expected)
			}
		}
	}
	return nil
}

// unsupportedType is the description that parseSettingValue returns for a setting whose field has a Go type that it
// cannot parse.
const unsupportedType = "the setting has an unsupported type"

// parseSettingValue parses text into field according to the field's type. expected describes a valid value, for the
// error message.
func parseSettingValue(text string, field any) (expected string, ok bool) {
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
	case *durationWithUnit:
		d, err := time.ParseDuration(text)
		*field = durationWithUnit(d)
		return "a duration with a unit is expected, such as 10m or 1h, or 0", err == nil && d >= 0
	case byteSizeSetter:
		n, ok := parseByteSize(text)
		return sizeHint, ok && n >= 1 && field(n)
	default:
		return unsupportedType, false
	}
	return "", true
}

// durationWithUnit is a duration for which a bare number, other than 0, is an error instead of a number of seconds.
type durationWithUnit time.Duration

// byteSizeSetter stores a number of bytes in the field of a setting, and reports whether the number fits the field's
// type.
type byteSizeSetter func(bytes uint64) bool

// newByteSizeSetter wraps the field of a setting so that its value is parsed as a number of bytes with an optional
// unit, such as MiB.
func newByteSizeSetter[T int | int64 | uint64](field *T) byteSizeSetter {
	return func(bytes uint64) bool {
		*field = T(bytes)
		return bytes <= math.MaxInt64 && uint64(*field) == bytes
	}
}

func trimQuotesAndSpace(text string) string {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")) // UTF-8 byte order mark
	for _, quote := range []string{`"`, `'`} {
		if len(text) >= 2 && strings.HasPrefix(text, quote) && strings.HasSuffix(text, quote) {
			return strings.TrimSpace(text[1 : len(text)-1])
		}
	}
	return text
}
