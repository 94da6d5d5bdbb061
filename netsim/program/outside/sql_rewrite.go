//go:build !js && !wasip1

package outside

import (
	"regexp"
	"strings"
)

// sqlRewriter replaces words in SQL, except within literals, quoted names and comments.
type sqlRewriter struct{ find *regexp.Regexp }

// Patterns for the literals of Postgres, and for those of MySQL, in which a backslash is an escape character.
const (
	postgresLiterals = `\bE'(?:[^'\\]|\\.)*'|'[^']*'|"[^"]*"`
	mysqlLiterals    = `'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"`
)

func newSQLRewriter(literals, words string) sqlRewriter {
	return sqlRewriter{regexp.MustCompile(`(?is)(` + words + `)|` + literals + `|--[^\n]*|/\*.*?\*/`)}
}

// replace replaces each matching word with the result of by, which receives the word in lower case.
func (r sqlRewriter) replace(sql string, by func(word string) string) string {
	var b strings.Builder
	done := 0
	for _, at := range r.find.FindAllStringSubmatchIndex(sql, -1) {
		if at[2] >= 0 {
			b.WriteString(sql[done:at[2]])
			b.WriteString(by(strings.ToLower(sql[at[2]:at[3]])))
			done = at[3]
		}
	}
	return b.String() + sql[done:]
}

var (
	delimiters         = newSQLRewriter(postgresLiterals, `;|\$\w*\$`)
	transactionControl = regexp.MustCompile(`(?i)^\s*(begin|commit|start transaction|end)\s*;`)
)

// splitStatements splits a Postgres script into statements, omitting those that begin or end a transaction.
func splitStatements(script string) (all []string) {
	begin, quote := 0, ""
	for _, at := range delimiters.find.FindAllStringSubmatchIndex(script, -1) {
		if at[2] < 0 {
			continue
		}
		switch border := script[at[2]:at[3]]; {
		case border == quote:
			quote = ""
		case quote != "":
		case border != ";":
			quote = border
		default:
			if statement := script[begin:at[3]]; !transactionControl.MatchString(statement) {
				all = append(all, statement)
			}
			begin = at[3]
		}
	}
	return append(all, script[begin:])
}
