package main

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

// clientTestsSwitch enables the tests of the Python and TypeScript clients. With another value, it resembles CLIENTS.
const clientTestsSwitch = "SEQUITUR_CLIENTS=1"

// checkMistakes returns a usage error that names each variable of environ that looks like a misspelled setting, and each
// setting whose value looks unintended.
func (s settingSource) checkMistakes(environ []string) error {
	return errors.Join(s.checkVariableNames(environ), s.checkValues())
}

// checkVariableNames rejects the variables of environ that resemble a setting. It does not print their values, which may
// be secrets.
func (s settingSource) checkVariableNames(environ []string) (err error) {
	names := newSettingNames(append(new(nodeOptions).settings(), setting{flag: clusterSecret}))
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		value = trimQuotesAndSpace(value)
		flag := names.resembledBy(name)
		if flag == "" || value == "" || variable == clientTestsSwitch {
			continue
		}
		// A flag would override the variable even if it were spelled correctly. The variable may also be the source of the
		// setting, as in ZONE=$KVNODE_ZONE.
		if actual, _ := s.lookup(flag); s.cmd.Flags().Changed(flag) || actual == value {
			continue
		}
		const format = "the variable %s is not a setting, but resembles %s; rename it, or unset it if it is meant for another program"
		err = errors.Join(err, usagef(format, name, envVarName(flag)))
	}
	return err
}

// checkValues rejects the values that are valid, but would be taken more literally than they were meant.
func (s settingSource) checkValues() (err error) {
	for _, one := range new(nodeOptions).settings() {
		value, _ := s.lookup(one.flag)
		if mistake := mistakeInValue(value); mistake != "" {
			err = errors.Join(err, s.invalidValueError(one.flag, "a value without "+mistake+" is expected"))
		}
	}
	limit, _ := s.lookup(maxMemory)
	if bytes, bad := strconv.ParseUint(limit, 10, 64); bad == nil && bytes < 1<<20 {
		err = errors.Join(err, s.invalidValueError(maxMemory, "that is a number of bytes, so add a unit such as MiB"))
	}
	if secret, name := s.lookup(clusterSecret); slices.ContainsFunc(strings.Fields(secret), strayQuote.MatchString) {
		err = errors.Join(err, usagef("%s has a stray quotation mark; remove it, or use CLUSTER_SECRET_FILE if it is part of the secret", name))
	}
	return err
}

var (
	trailingComment = regexp.MustCompile(`^#|\s(#|;|//)`)
	// strayQuote matches a quotation mark at either end of a value or of an item in a list.
	strayQuote = regexp.MustCompile("(^|,\\s*)[\"'`“”‘’„]|[\"'`“”‘’](,|$)")
)

// mistakeInValue describes the part of a value that was probably meant for a shell or for the reader of a file. It
// returns "" if there is none. A matching pair of quotes has already been removed from value.
func mistakeInValue(value string) string {
	switch {
	case trailingComment.MatchString(value):
		return "a comment"
	case auth.HasPlaceholder(value):
		return "an unexpanded reference"
	case strayQuote.MatchString(value):
		return "a stray quotation mark"
	}
	return ""
}
