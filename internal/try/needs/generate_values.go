package needs

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// nameMatches reports whether the name of a setting, in the form DB_URL, matches pattern.
func nameMatches(name string, pattern *regexp.Regexp) bool {
	return pattern.MatchString(project.Words(name).String())
}

var (
	portName       = regexp.MustCompile(`(^|_|PG|DB)PORT$`)
	addressName    = regexp.MustCompile(`(ADDR|ADDRESS|BROKER|SERVER)S?$`)
	urlName        = regexp.MustCompile(`(URL|URI|DSN|STR|STRING|SOURCE|ENDPOINT)$|^(DB|DATABASE|POSTGRES|PG)_CONN(ECTION)?$`)
	listenName     = regexp.MustCompile(`^((\w+_)?(HTTP|SERVER|APP|API|LISTEN|BIND|WEB|SERVICE|REST|RUN)_)?(PORT|ADDR|ADDRESS|LISTEN|BIND)$`)
	signingKeyName = regexp.MustCompile(`(JWT|SESSION|COOKIE|TOKEN|SIGNING|ENCRYPTION|PASETO)(_\w+)?_(SECRET|KEY)$|^(APP_)?SECRET(_KEY)?$`)
	lifetimeName   = regexp.MustCompile(`(JWT|SESSION|TOKEN).*(TTL|DURATION|EXPIR|LIFE)`)
	migrateName    = regexp.MustCompile(`^(DB_)?(AUTO_?|RUN_)MIGRAT(E|IONS?)$`)
	databaseOpener = regexp.MustCompile(`(sqlx?|postgres|pgx\w*)\.(Open|Connect|New|ParseConfig)`)
)

// serverSettingValue returns a value for v if it holds a part of the address or credentials of server k, or else "".
func (f *requirementsFinder) serverSettingValue(v envVar, k project.ServerKind) string {
	words := project.Words(v.name)
	last := words[max(0, len(words)-1):]
	if k == project.SQLite && (nameMatches(v.name, urlName) || last.HasAnyOf("FILE PATH NAME")) {
		return "app.db"
	}
	if f.ServerOfKind(k) == nil {
		return ""
	}
	port := strconv.Itoa(k.Port())
	at := "localhost:" + port
	_, hasPort := f.vars[strings.TrimSuffix(v.name, last.String())+"PORT"]
	switch isAddress := nameMatches(v.name, addressName); {
	case nameMatches(v.name, portName):
		return port
	case last.HasAnyOf("HOST HOSTNAME PGHOST DBHOST"), isAddress && hasPort:
		return "localhost"
	case last.HasAnyOf("DRIVER DIALECT TYPE"):
		return string(k)
	case k == project.Redis && nameMatches(v.name, urlName) && f.src.calls("ParseURL", "DialURL", "ParseRedisURI"):
		return "redis://" + at
	case isAddress, nameMatches(v.name, urlName), databaseOpener.MatchString(v.parsers):
		return cmp.Or(map[project.ServerKind]string{
			project.Postgres: "postgres://app:app@" + at + "/app?sslmode=disable", project.MySQL: "app:app@tcp(" + at + ")/app?parseTime=true",
			project.S3: "http://" + at, project.NATS: "nats://" + at, "mongodb": "mongodb://" + at, "rabbitmq": "amqp://app:app@" + at + "/",
		}[k], at)
	case words.HasAnyOf("SSLMODE PGSSLMODE"), words.HasAnyOf("SSL") && last.HasAnyOf("MODE"):
		return "disable"
	case k == project.Redis && last.HasAnyOf("DB DATABASE"):
		return "0"
	case k != project.Redis && last.HasAnyOf("USER USERNAME DBUSER PASSWORD PASS PWD DBPASS NAME DB DATABASE DBNAME BUCKET KEY"):
		return "app"
	}
	return ""
}

// valuesByName holds a value for the settings whose name and parsers, as in "MAX_AGE STRCONV_ATOI", match a pattern.
var valuesByName = []struct {
	pattern *regexp.Regexp
	value   string
}{
	{regexp.MustCompile(` .*BOOL|(^|_)(USE|ENABLED?|DISABLED?|SKIP|DEBUG|SSL|TLS|SECURE)[_ ]`), "false"},
	{regexp.MustCompile(`(^|_)PORT `), "7070"},
	{regexp.MustCompile(` .*DURATION`), "1h"},
	{regexp.MustCompile(`(SECONDS|SECS?|_MS|LIMIT|BURST|RPS|BYTES) |(TTL|EXPIR|LIFE).* .*(ATOI|INT)`), "3600"},
	{regexp.MustCompile(`[ _](ATOI|U?INT|FLOAT)\d*(_|$)|(MINUTES|HOURS?|DAYS|CONNS?|CONNECTIONS|SIZE|COUNT|RETRIES|COST|WORKERS) `), "10"},
	{regexp.MustCompile(`TIMEOUT|TTL|DURATION|INTERVAL|EXPIR|TIME `), "1h"},
	{regexp.MustCompile(`(SECRET|KEY|TOKEN|SALT|PASSWORD) `), "Aa1Zq7Xw4Vk9Jm2Rt5Ny8Hb3Lc6Pd0Fg"}, // 32 bytes suit most ciphers
	{regexp.MustCompile(`(URL|URI|ENDPOINT|ORIGINS?) `), "http://localhost:3000"},
	{regexp.MustCompile(`^(HTTP_|SERVER_|APP_)?HOST `), "0.0.0.0"},
	{regexp.MustCompile(`^GIN_MODE `), "release"},
	{regexp.MustCompile(`(ENV|ENVIRONMENT|MODE) `), "development"},
	{regexp.MustCompile(`LEVEL `), "info"},
	{regexp.MustCompile(`ZONE `), "UTC"},
	{regexp.MustCompile(`SCHEMA `), "public"},
	{regexp.MustCompile(`MAIL `), "app@example.com"},
}

// generateValue returns a value for v that the program is likely to accept, and reports whether it is likely to need one.
func (f *requirementsFinder) generateValue(v envVar) (value string, needed bool) {
	k := f.ServerKindForSetting(v.name)
	if databaseOpener.MatchString(v.parsers) {
		k = f.Database
	}
	switch value = f.serverSettingValue(v, k); {
	case value != "":
		return value, k == f.Database || k != project.SQLite && !f.ServerOfKind(k).Optional
	case nameMatches(v.name, listenName) && nameMatches(v.name, portName) && !project.ContainsAny(v.parsers, ".Listen", ".Run", ".Start"):
		return "8080", true
	case nameMatches(v.name, listenName):
		return ":8080", true
	case nameMatches(v.name, migrateName):
		return "true", true
	case project.Words(v.name).HasAnyOf("CONFIG CONF CFG") && len(f.configPaths) > 0:
		return f.configPaths[0], v.required
	}
	needed = v.required || nameMatches(v.name, signingKeyName) || nameMatches(v.name, lifetimeName) || project.ContainsAny(v.parsers, "Atoi", "ParseInt", "ParseDuration")
	for _, rule := range valuesByName {
		if rule.pattern.MatchString(project.Words(v.name).String() + " " + project.Words(v.parsers).String()) {
			return rule.value, needed
		}
	}
	return "app", needed
}

// isPlaceholder reports whether the value of a setting is one that the reader of an example file has to replace.
func isPlaceholder(name, value string) bool {
	return project.Placeholder.MatchString(value) || project.ServerKindForAddress(value) != "" && project.InvalidPortInDSN.MatchString(value) ||
		nameMatches(name, portName) && !strings.ContainsAny(value, "123456789") && value != "true" && value != "false"
}

// withoutTLS returns the value of a server's setting, changed if necessary so that the client does not use TLS.
func (f *requirementsFinder) withoutTLS(name, value string) string {
	switch w := project.Words(name); {
	case w.HasAnyOf("SSL SSLMODE PGSSLMODE") && slices.Contains([]string{"require", "verify-ca", "verify-full"}, value):
		return "disable"
	case f.ServerKindForSetting(name) != "" && w.HasAnyOf("SSL TLS SECURE") && !w.HasAnyOf("DISABLE DISABLED SKIP NO") && value == "true":
		return "false"
	case project.ServerKindForAddress(value) != "":
		return project.AddressWithoutTLS(value)
	}
	return value
}
