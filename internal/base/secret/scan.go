package secret

import (
	"encoding/json"
	"regexp"
	"strings"
)

// shellWordPattern matches one word of a command line. Its closing quote may be missing.
const shellWordPattern = `(?:\$?'([^']*)|\^?"((?:[^"\\]|\\.)*)|([^\s'"]+))`

var (
	// userinfo matches USER:PASSWORD@ in a URL, at the start of a value and in a DSN of MySQL.
	userinfo = regexp.MustCompile(`://([^\s/:@"]*):([^\s/]+|[^\s"]+?)@|(?:^|=)([\w.-]+):([^\s/]\S*)@|([\w.-]+):([^\s/]\S*)@(?:tcp|unix)\(`)
	// rawUserinfo matches USER:PASSWORD@ up to the last @ of a URL, for a password with an unescaped / or @.
	rawUserinfo = regexp.MustCompile(`://([^\s/:@"]*):([^\s"?,]+)@`)
	// falsePassword matches text that only looks like the password of a URL: the word PASSWORD in a usage message,
	// or a port number in a URL that contains an @ later on.
	falsePassword = regexp.MustCompile(`^PASSWORD$|^\d{1,5}[/?"']`)
	urlParts      = regexp.MustCompile(`://(?:([^\s/:@]+)@)?[^\s/'"]+([^\s'"]*)`)
	curlOption    = regexp.MustCompile(`(?:^|\s)(-[sSikvLf]*[uUbH] *|--(?:user|proxy-user|cookie|header|oauth2-bearer)[ =]+)` + shellWordPattern)
	headerLine    = regexp.MustCompile(`(?i)\b((?:set-)?cookie|authorization)"?: *[\["]*([^\r\n'"\]]+)`)

	// assignment matches the name in name=value, name: value and "name": "value".
	assignment          = regexp.MustCompile(`([A-Za-z_][\w.-]*)[\\^"']*(?: *= *|: *| +: +)`)
	assignedValue       = regexp.MustCompile(`^(?:"((?:[^"\\\n…]|\\.)*)|'([^'\n…]*)|[\\^]+"([^"\n…]*?)(?:[\\^]+"|…)|([^\s&"'{\[…][^\s&"'…]*))`)
	nextInJSON          = regexp.MustCompile(`\\+u0026[\w.-]+=`) // the next parameter of a query, with & as JSON escapes it
	stringList          = regexp.MustCompile(`^\[(?:\s*"(?:[^"\\]|\\.)*",?)+`)
	listItem            = regexp.MustCompile(`"((?:[^"\\]|\\.)*)"`)
	xmlOrMultipartField = regexp.MustCompile(`<([\w:-]+)>([^<>]+)</|name="([^"]+)"\r?\n\r?\n([^\r\n]+)`) // an XML element, or a multipart form field

	// wellKnownToken matches values that are secret under any name: JSON web tokens, and keys with a vendor's prefix.
	wellKnownToken = regexp.MustCompile(`\beyJ[\w-]{8,}\.[\w-]+\.[\w-]*|\b(?:[sr]k_(?:live|test)_|gh[pousr]_|github_pat_|glpat-|xox[abp]-)[\w-]{12,}`)
	privateKey     = regexp.MustCompile(`(?s)PRIVATE KEY-----\s*(.+?)\s*-----END`)
	sqlPassword    = regexp.MustCompile(`(?i)\b((?:password|identified by) +)'([^']+)'`)
)

// scanText collects secrets from unstructured text.
func (s *Set) scanText(from secretSource, text string) {
	for _, m := range rawUserinfo.FindAllStringSubmatch(text, -1) {
		s.collectURLPassword(from, m[1], m[2])
	}
	for _, m := range userinfo.FindAllStringSubmatch(text, -1) {
		if from.isUserSupplied() || m[4] == "" {
			s.collectURLPassword(from, m[1]+m[3]+m[5], m[2]+m[4]+m[6])
		}
	}
	for _, token := range wellKnownToken.FindAllString(text, -1) {
		s.addSecret(from, "token", candidate{value: token}, true)
	}
	for _, m := range privateKey.FindAllStringSubmatch(text, -1) {
		s.addWithDecodedForms(from, "private_key", candidate{value: m[1]}, true)
	}
	s.scanFragments(text)
	for _, m := range headerLine.FindAllStringSubmatch(text, -1) {
		if value := strings.TrimRight(m[2], `\^ `); from.isUserSupplied() {
			s.collectHeader(from, m[1], value)
		} else if _, token, _ := strings.Cut(authScheme.ReplaceAllString(value, "="), "="); looksRandom(firstField(token), minSuppliedKeyLength) {
			s.addSecret(from, m[1], candidate{value: firstField(token)}, true)
		}
	}
	if from.isUserSupplied() {
		s.scanCommand(from, text)
	}
	s.scanFields(from, text)
}

// collectURLPassword adds the password of a URL.
func (s *Set) collectURLPassword(from secretSource, user, password string) {
	if realUser, rest, found := strings.Cut(password, ":"); found && !from.isUserSupplied() && s.isAlreadyAdded(candidate{realUser + ":", rest, "@"}) {
		return // user is only a label, as in DSN:USER:PASSWORD@
	}
	if !falsePassword.MatchString(password) && !nullOrReference.MatchString(password) {
		s.addWithDecodedForms(from, "password", candidate{user + ":", password, "@"}, from.isUserSupplied() || !isWordsAndNumbers(password))
	}
}

// firstField returns text up to the first space, semicolon, comma or closing parenthesis.
func firstField(text string) string { return text[:strings.IndexAny(text+" ", " ;,)")] }

// scanCommand collects secrets from URLs and from curl options in text. It also works on a command that cannot be
// parsed, which an error message will quote.
func (s *Set) scanCommand(from secretSource, text string) {
	for _, m := range urlParts.FindAllStringSubmatch(text, -1) {
		if looksRandom(m[1], minSuppliedKeyLength) {
			s.addSecret(from, "key", candidate{value: m[1]}, true)
		}
		s.collectAPIKeysInPath(from, m[2])
	}
	for _, m := range curlOption.FindAllStringSubmatch(text, -1) {
		option, value := strings.TrimRight(m[1], " ="), strings.TrimSuffix(m[2]+m[3]+m[4], "^")
		switch {
		case strings.HasSuffix(option, "bearer"):
			s.collectHeader(from, "Authorization", "Bearer "+value)
		case strings.HasSuffix(option, "b"), option == "--cookie":
			s.collectHeader(from, "Cookie", value)
		case strings.HasSuffix(option, "H"), option == "--header":
			end := strings.IndexAny(value+":", ": ") // the colon may be missing
			s.collectHeader(from, value[:end], strings.TrimLeft(value[end:], ": "))
		case strings.Contains(value, ":"):
			s.collectUserPassword(from, value)
		}
	}
}

// scanFields collects secrets from the name-value pairs in text.
func (s *Set) scanFields(from secretSource, text string) {
	for _, at := range assignment.FindAllStringSubmatchIndex(text, -1) {
		const longest = 8 << 10
		name, before := text[at[2]:at[3]], text[at[0]:at[1]]
		inQuery := strings.HasSuffix(text[:at[0]], "?") || strings.HasSuffix(text[:at[0]], "&")
		if after, found := strings.CutPrefix(name, "u0026"); found && strings.HasSuffix(text[:at[0]], `\`) {
			name, before, inQuery = after, strings.TrimPrefix(before, "u0026"), true
		}
		// A colon with no space or quote next to it usually belongs to host:port or file:line, not to a name and its
		// value.
		if before == name+":" && (!isSecretName(name) || strings.HasSuffix(name, ".go")) || before == "PASS: " {
			continue
		}
		rest := text[at[1]:min(at[1]+longest, len(text))]
		for _, item := range listItem.FindAllStringSubmatch(stringList.FindString(rest), -1) {
			s.collectField(from, name, candidate{before: before + "[", value: item[1]})
		}
		m := assignedValue.FindStringSubmatch(rest)
		if m == nil || authScheme.MatchString(m[1]+m[2]+m[3]+m[4]+" ") {
			continue
		}
		if next := nextInJSON.FindStringIndex(m[4]); next != nil && inQuery {
			m[4] = m[4][:next[0]]
		}
		s.collectField(from, name, candidate{before: before, value: m[1] + m[2] + m[3] + firstField(strings.TrimRight(m[4], `}]\^`))})
		if whole := strings.TrimRight(m[4], `,;)}]\^`); whole != firstField(whole) && isSecretName(name) && strings.Contains(before, "=") {
			s.collectField(from, name, candidate{before: before, value: whole}) // the separators may belong to the value
		}
	}
	for _, m := range xmlOrMultipartField.FindAllStringSubmatch(text, -1) {
		s.collectField(from, m[1]+m[3], candidate{before: strings.TrimSuffix(strings.TrimSuffix(m[0], "</"), m[2]+m[4]), value: m[2] + m[4]})
	}
}

// AddSQL collects the passwords of the accounts that an SQL script creates.
func (s *Set) AddSQL(origin, script string) {
	for _, m := range sqlPassword.FindAllStringSubmatch(script, -1) {
		s.addSecret(secretSource{kind: userInput, origin: origin}, "sql_password", candidate{before: m[1], value: m[2]}, true)
	}
}

func unescapeJSON(text string) (decoded string, err error) {
	err = json.Unmarshal([]byte(`"`+text+`"`), &decoded)
	return decoded, err
}
