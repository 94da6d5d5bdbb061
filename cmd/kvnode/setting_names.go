package main

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// foreignVariables are close to the name of a setting, but have a meaning of their own in other programs.
var foreignVariables = []string{
	"CLIENT", "CLIENT_OS", "NO_PAGER", "NOPAGER", "SOCKS_ADDR", "SOCKS_ADDRESS", "SOCKS5_ADDR", "SOCKS5_ADDRESS",
}

// serviceLink matches the variables that Kubernetes adds for each service, and Docker for each linked container.
var serviceLink = regexp.MustCompile(`_(SERVICE_HOST|PORT|NAME)$|_(PORT|ENV)_`)

// wordVariants maps other forms of a word to the one in the names of settings.
var wordVariants = map[string]string{
	"ADDR": "ADDRESS", "CERTIFICATE": "CERT", "CERTIFICATES": "CERTS", "CRT": "CERT", "DIRECTORY": "DIR", "LEN": "LENGTH",
	"MAXIMUM": "MAX", "MEM": "MEMORY", "MINIMUM": "MIN", "NUM": "COUNT", "SHARDS": "SHARD",
}

// settingNames finds the setting that a misspelled variable stands for.
type settingNames []settingName

type settingName struct {
	flag     string
	variable string
	words    []string
	isFile   bool
}

func newSettingNames(settings []setting) (names settingNames) {
	for _, one := range settings {
		names = append(names, settingName{one.flag, envVarName(one.flag), wordsOfName(one.flag), strings.Contains(one.usage, "`FILE`")})
	}
	return names
}

// resembledBy returns the flag of the setting that variable is probably meant to be. It returns "" if variable is
// spelled correctly, or resembles no setting. Of prefixes, it ignores only this program's own, so that AWS_REGION
// resembles nothing.
func (names settingNames) resembledBy(variable string) string {
	isExact := func(n settingName) bool { return n.variable == variable }
	isForeign := strings.HasPrefix(variable, "_") || slices.Contains(foreignVariables, variable) || serviceLink.MatchString(variable)
	if isForeign || slices.ContainsFunc(names, isExact) {
		return ""
	}
	words := wordsOfName(variable)
	if len(words) > 1 && (words[0] == "KVNODE" || words[0] == "SEQUITUR") {
		words = words[1:]
	}
	if len(words) == 1 && strings.HasSuffix(strings.ToUpper(variable), "SHARDS") && words[0] == "SHARD" { // SHARD may name one shard
		words = append(words, "COUNT")
	}
	for _, n := range names {
		if n.hasWords(words) {
			return n.flag
		}
	}
	for _, n := range names {
		if isTypo(strings.Join(words, ""), strings.Join(n.words, "")) {
			return n.flag
		}
	}
	return ""
}

// wordsOfName splits a name into words in upper case, and replaces their variants.
func wordsOfName(name string) []string {
	words := strings.FieldsFunc(strings.ToUpper(name), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for i, word := range words {
		if usual := wordVariants[word]; usual != "" {
			words[i] = usual
		}
	}
	return words
}

// hasWords reports whether words spell the name: in any order, divided differently, or with a suffix for a file.
func (n *settingName) hasWords(words []string) bool {
	suffix, hasName := strings.CutPrefix(strings.Join(words, ""), strings.Join(n.words, ""))
	return hasName && (suffix == "" || n.isFile && (suffix == "FILE" || suffix == "PATH")) ||
		slices.Equal(slices.Sorted(slices.Values(words)), slices.Sorted(slices.Values(n.words)))
}

// isTypo reports whether typed is a likely mistyping of name. The shorter the name, the more likely a similar word is
// something else, such as NONE for ZONE. So is a word with another first letter, such as ROCKET_ADDRESS.
func isTypo(typed, name string) bool {
	const short, long = 5, 12
	distance := editDistance(typed, name)
	switch {
	case distance == 1 && slices.Equal(sortedBytes(typed), sortedBytes(name)): // swapped letters
		return true
	case slices.Equal(slices.Compact([]byte(typed)), slices.Compact([]byte(name))): // a letter is doubled in only one
		return true
	case len(name) <= short:
		return typed == name+"S"
	case !strings.HasPrefix(typed, name[:1]):
		return typed == name[1:]
	}
	return distance == 1 || distance == 2 && len(name) >= long
}

func sortedBytes(text string) []byte { return slices.Sorted(slices.Values([]byte(text))) }

// editDistance returns the number of insertions, deletions, substitutions and swaps of adjacent bytes that turn a into b.
func editDistance(a, b string) int {
	older, previous, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		older, previous, row = previous, row, older
		row[0] = i + 1
		for j := range len(b) {
			row[j+1] = 1 + min(row[j], previous[j], previous[j+1])
			if a[i] == b[j] {
				row[j+1] = previous[j]
			} else if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], older[j-1]+1)
			}
		}
	}
	return row[len(b)]
}
