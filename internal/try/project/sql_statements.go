package project

import (
	"regexp"
	"strings"
)

var (
	// migrationDirection matches the comment lines that start the up or down section of a migration file, in the
	// formats of goose, sql-migrate, dbmate and tern.
	migrationDirection = regexp.MustCompile(`(?i)^\s*--\s*(?:\+goose\s+|\+migrate\s+|migrate:)(up|down)\b|^---- create above / drop below ----`)
	sqlcQuery          = regexp.MustCompile(`(?m)^--\s*name:\s*\w+\s+:`)

	delimiterLine = regexp.MustCompile(`(?i)^delimiter[ \t]+(\S+).*`)
	dollarQuote   = regexp.MustCompile(`^\$([A-Za-z_]\w*)?\$`)
	copyStatement = regexp.MustCompile(`(?is)^copy\s+(.*?)\s+from\s+stdin$`)
	newDatabase   = regexp.MustCompile("(?i)^(?:create\\s+database\\s+(?:if\\s+not\\s+exists\\s+)?|use\\s+)`?(\\w+)")
	mysqlMarks    = regexp.MustCompile("(?im)^delimiter |\\bauto_increment\\b|\\bengine\\s*=|table (if not exists )?`")

	// adminStatement matches statements about databases, users and privileges, and those that change the session
	// permanently.
	adminStatement = regexp.MustCompile(`(?is)^(?:(?:create|drop|alter)\s+(?:database|user|role)\b|use\s|grant\s|revoke\s|flush\s|` +
		`alter\s+default\s+privileges|alter\s+system\b|comment\s+on\s+(?:database|extension)\b|alter\s[^;]*\sowner\s+to\s+\S+$|set\s+(?:role|session\s+authorization)\b|` +
		`set\s+transaction_timeout\b|select\s+pg_catalog\.set_config\('search_path'|select\s+'create\s+database)`)
)

// stripDownMigration returns the text of a migration file without the sections that roll it back.
func stripDownMigration(text string) string {
	var b strings.Builder
	up := true
	for line := range strings.Lines(text) {
		if m := migrationDirection.FindStringSubmatch(line); m != nil {
			up = strings.EqualFold(m[1], "up")
		} else if up {
			b.WriteString(line)
		}
	}
	return b.String()
}

// stripCommentsAndAdminStatements returns the statements of a script without comments, psql and mysql client commands,
// and administrative statements.
func stripCommentsAndAdminStatements(text string) string {
	var b strings.Builder
	s := &sqlSplitter{rest: text, delimiter: ";", mysql: mysqlMarks.MatchString(text)}
	var qualifier *regexp.Regexp
	for s.rest != "" {
		statement := s.nextStatement()
		if m := newDatabase.FindStringSubmatch(statement); m != nil && s.mysql {
			qualifier = regexp.MustCompile("(?i)(\\b(?:table|exists|into|references|on|from|update|view)\\s+)`?" + m[1] + "`?\\.")
		}
		if qualifier != nil {
			statement = qualifier.ReplaceAllString(statement, "$1")
		}
		if m := copyStatement.FindStringSubmatch(statement); m != nil {
			statement = s.convertCopyToInsert(m[1])
		}
		if statement != "" && !adminStatement.MatchString(statement) {
			b.WriteString(strings.TrimSuffix(statement, ";") + ";\n")
		}
	}
	return b.String()
}

// sqlSplitter splits an SQL script into statements.
type sqlSplitter struct {
	rest, delimiter string
	mysql           bool // use MySQL syntax: # starts a comment, and strings have backslash escapes
}

// nextStatement returns the next statement, which may be empty.
func (s *sqlSplitter) nextStatement() string {
	var b strings.Builder
	for started := false; s.rest != ""; {
		n, keep := 1, true
		switch c := s.rest[0]; {
		case strings.HasPrefix(s.rest, s.delimiter):
			s.rest = s.rest[len(s.delimiter):]
			return strings.TrimSpace(b.String())
		case !started && (c == 'd' || c == 'D') && delimiterLine.MatchString(s.rest):
			m := delimiterLine.FindStringSubmatch(s.rest)
			s.delimiter, n, keep = m[1], len(m[0]), false
		case c == '\\': // a psql command, such as \gexec; drop the pending statement too
			s.rest = s.rest[s.offsetAfter(1, "\n"):]
			return ""
		case strings.HasPrefix(s.rest, "--") || c == '#' && (s.mysql || !started):
			n, keep = s.offsetAfter(1, "\n"), false
		case strings.HasPrefix(s.rest, "/*"):
			n, keep = s.offsetAfter(2, "*/"), false
		case c == '\'' || c == '"' || c == '`':
			n = s.quotedLength(s.mysql || strings.HasSuffix(b.String(), " E") || strings.HasSuffix(b.String(), "(E"))
		case c == '$' && !s.mysql:
			if tag := dollarQuote.FindString(s.rest); tag != "" {
				n = s.offsetAfter(len(tag), tag)
			}
		}
		if keep {
			b.WriteString(s.rest[:n])
			started = started || s.rest[0] > ' '
		} else {
			b.WriteByte('\n')
		}
		s.rest = s.rest[n:]
	}
	return strings.TrimSpace(b.String())
}

// offsetAfter returns the offset just past the first occurrence of end at or after start, or the length of s.rest if
// there is none.
func (s *sqlSplitter) offsetAfter(start int, end string) int {
	if i := strings.Index(s.rest[start:], end); i >= 0 {
		return start + i + len(end)
	}
	return len(s.rest)
}

// quotedLength returns the length of the quoted text at the start of s.rest. If backslashEscapes is true, a backslash
// escapes the next character.
func (s *sqlSplitter) quotedLength(backslashEscapes bool) int {
	for i := 1; i < len(s.rest); i++ {
		if s.rest[i] == s.rest[0] {
			return i + 1
		}
		if backslashEscapes && s.rest[i] == '\\' {
			i++
		}
	}
	return len(s.rest)
}

// convertCopyToInsert converts the rows that follow COPY ... FROM stdin to an INSERT statement. It returns "" if there
// are no rows.
func (s *sqlSplitter) convertCopyToInsert(table string) string {
	n := s.offsetAfter(0, "\n\\.")
	_, data, _ := strings.Cut(strings.TrimSuffix(s.rest[:n], "\\."), "\n")
	s.rest = s.rest[n:]
	unescape := strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\r`, "\r", `\t`, "\t", "'", "''")
	var rows []string
	for line := range strings.Lines(data) {
		values := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		for i, v := range values {
			values[i] = "'" + unescape.Replace(v) + "'"
			if v == `\N` {
				values[i] = "NULL"
			}
		}
		rows = append(rows, "("+strings.Join(values, ", ")+")")
	}
	if rows == nil {
		return ""
	}
	return "INSERT INTO " + table + " VALUES\n" + strings.Join(rows, ",\n")
}
