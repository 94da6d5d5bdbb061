package try

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

var (
	dataWord = regexp.MustCompile(`[\w+/-]+`)
	// storedCredential captures a password hash, or the ID in the Redis key of a session.
	storedCredential = regexp.MustCompile(`(\$(?:2[abxy]|argon2\w+|scrypt|pbkdf2[\w-]*)\$[\w$./+=,-]*[\w./+=])|(?i:sess(?:ions?)?):([\w-]{8,})`)

	sqlToken      = regexp.MustCompile(`'(?:[^']|'')*'|\$\d+|[(),?]`)
	sqlInsert     = regexp.MustCompile(`(?is)\(([^()]+)\)\s*values\s*(\(.*)`)
	sqlComparison = regexp.MustCompile("(\\w+)[\"`]?\\s*=\\s*(\\$\\d+)")
)

// collectDataSecrets collects the secrets in rows, statements and Redis commands, where a value may have no name.
func (c console) collectDataSecrets(texts ...string) {
	for _, text := range texts {
		for _, part := range append(dataWord.FindAllString(text, -1), text) {
			c.secrets.AddFromHTTPTraffic("", "", part)
		}
		for _, m := range storedCredential.FindAllStringSubmatch(text, -1) {
			c.collectColumnSecret("token", m[1]+m[2])
		}
	}
}

// collectColumnSecret collects the value of a column, and reports whether it is a secret.
func (c console) collectColumnSecret(column, value string) bool {
	field := fmt.Sprintf("%s=%q", column, value)
	c.secrets.AddFromHTTPTraffic("", "", field)
	return strings.Trim(strings.TrimPrefix(c.secrets.Mask(field), column+"="), `"`) == secret.Placeholder
}

// maskStatement collects the secrets of s. It also replaces the values of secret columns, because the output masks a
// short secret, such as a PIN, only next to its name.
func (c console) maskStatement(s *program.Statement) {
	c.collectDataSecrets(s.Text, s.Result)
	c.collectDataSecrets(s.Parameters...)
	forEachColumnValue(s.Text, func(column, value string) {
		if value[0] == '\'' {
			if c.collectColumnSecret(column, strings.Trim(value, "'")) {
				s.Text = strings.ReplaceAll(s.Text, value, "'"+secret.Placeholder+"'")
			}
		} else if n, _ := strconv.Atoi(value[1:]); n >= 1 && n <= len(s.Parameters) && c.collectColumnSecret(column, s.Parameters[n-1]) {
			s.Parameters[n-1] = secret.Placeholder
		}
	})
}

// forEachColumnValue calls f for each "column = parameter" in a statement, and for each parameter or string literal
// that it inserts. Parameters are passed as $1, $2 and so on, also for MySQL.
func forEachColumnValue(statement string, f func(column, value string)) {
	count := 0
	statement = sqlToken.ReplaceAllStringFunc(statement, func(token string) string {
		if token != "?" {
			return token
		}
		count++
		return fmt.Sprint("$", count)
	})
	for _, m := range sqlComparison.FindAllStringSubmatch(statement, -1) {
		f(m[1], m[2])
	}
	insert := sqlInsert.FindStringSubmatch(statement)
	if insert == nil {
		return
	}
	columns, depth, i := dataWord.FindAllString(insert[1], -1), 0, 0
	for _, token := range sqlToken.FindAllString(insert[2], -1) {
		switch {
		case token == "(":
			depth++
		case token == ")":
			depth--
		case depth == 0: // between two rows
			i = 0
		case token == "," && depth == 1:
			i++
		case token != "," && i < len(columns):
			f(columns[i], token)
		}
	}
}
