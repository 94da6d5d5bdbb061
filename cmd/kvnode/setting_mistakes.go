package main

import (
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

// warnOfMistakes logs a warning for each variable of environ that looks like a misspelled setting, and for each value
// that looks unintended. It rejects nothing, because the environment may be shared with other programs. It
// returns the warnings for the node's status, which have no values.
func (s settingSource) warnOfMistakes(logger *slog.Logger, environ []string) (warnings []string) {
	settings := new(nodeOptions).settings()
	names := newSettingNames(append(settings, setting{flag: clusterSecret}))
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		flag := names.resembledBy(name)
		if value = trimQuotesAndSpace(value); flag == "" || value == "" {
			continue
		}
		// The variable may be the source of the setting, as in --zone=$KVNODE_ZONE. Its value may be a secret.
		if actual, _ := s.lookup(flag); actual != value {
			logger.Warn("an environment variable is ignored, but resembles a setting; rename it if it is meant for kvnode", "variable", name, "setting", envVarName(flag))
			warnings = append(warnings, "the variable "+name+" is ignored, but resembles "+envVarName(flag))
		}
	}
	for _, one := range settings {
		value, name := s.lookup(one.flag)
		if mistake := mistakeInValue(value); mistake != "" {
			logger.Warn("the value of a setting includes "+mistake+", which is used literally", "setting", name, "value", value)
			warnings = append(warnings, "the value of "+name+" includes "+mistake)
		}
	}
	value, name := s.lookup(maxMemory)
	if n, err := strconv.ParseUint(value, 10, 64); err == nil && n < 1<<20 {
		logger.Warn("the memory limit has no unit, so it is a number of bytes, and the node will reject all values; add a unit such as MiB", "setting", name, "value", value)
		warnings = append(warnings, "the value of "+name+" has no unit, so it is a number of bytes")
	}
	if secret, name := s.lookup(clusterSecret); slices.ContainsFunc(strings.Fields(secret), strayQuote.MatchString) {
		logger.Warn("the cluster secret includes a quotation mark, which is used literally", "setting", name)
		warnings = append(warnings, "the value of "+name+" includes a quotation mark")
	}
	return warnings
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
		return "a quotation mark"
	}
	return ""
}
