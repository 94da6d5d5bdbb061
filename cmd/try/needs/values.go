package needs

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// words holds the words of a name, in upper case.
type words []string

var (
	wordStart = regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z])`)
	wordText  = regexp.MustCompile(`[A-Z0-9]+`)
)

// wordsOf splits DB_URL, db.url and dbURL alike.
func wordsOf(name string) words {
	return wordText.FindAllString(strings.ToUpper(wordStart.ReplaceAllString(name, "$1$3 $2$4")), -1)
}

// has reports whether any of the words is in the space-separated list.
func (w words) has(list string) bool {
	return slices.ContainsFunc(w, func(word string) bool { return strings.Contains(" "+list+" ", " "+word+" ") })
}

// A role is the kind of value that a setting's name suggests.
type role int

const (
	other role = iota
	port
	host
	address // host:port
	connURL // a URL or a DSN
	user
	password
	secret
	dbName
	sslMode
	toggle
	timeSpan // a duration
	count
	file
	directory
	driver
	mode
)

// roles lists the words that indicate each role. The last such word in a name decides.
var roles = map[role]string{
	port:      "PORT PGPORT DBPORT",
	host:      "HOST HOSTNAME PGHOST DBHOST DOMAIN IP",
	address:   "ADDR ADDRESS ADDRS ADDRESSES BROKER BROKERS SERVERS LISTEN BIND HOSTS",
	connURL:   "URL URI DSN DBURL DBSTRING SOURCE DATASOURCE ENDPOINT CONN CONNECTION CONNSTR CONNECTIONSTRING ORIGIN ORIGINS URLS",
	user:      "USER USERNAME PGUSER DBUSER",
	password:  "PASSWORD PASS PASSWD PWD PGPASSWORD DBPASS",
	secret:    "SECRET KEY TOKEN SALT PEPPER APIKEY SECRETKEY SIGNATURE",
	dbName:    "NAME DB DATABASE DBNAME PGDATABASE",
	sslMode:   "SSLMODE PGSSLMODE",
	toggle:    "ENABLED ENABLE DISABLED DISABLE DEBUG SSL TLS SECURE",
	timeSpan:  "TIMEOUT TTL DURATION INTERVAL EXPIRY EXPIRES EXPIRE EXPIRATION LIFETIME TIME WINDOW DELAY AGE PERIOD",
	count:     "SECONDS SECS SEC MS MINUTES MINS HOURS HOUR DAYS CONNS CONNECTIONS SIZE LIMIT COUNT RETRIES ATTEMPTS BURST RPS COST WORKERS BYTES MB MAX MIN LENGTH",
	file:      "FILE PATH CONFIG CERT",
	directory: "DIR FOLDER DIRECTORY",
	driver:    "DRIVER DIALECT",
	mode:      "ENV ENVIRONMENT MODE STAGE",
}

func roleOf(name string) role {
	w := wordsOf(name)
	switch {
	case w.has("SSL") && w.has("MODE"):
		return sslMode
	case w.has("MAX MIN") && w.has("CONN CONNECTION"):
		if !w.has(roles[timeSpan]) {
			return count
		}
	case w.has("USE ENABLE DISABLE SKIP AUTO IS"):
		return toggle
	}
	for i := range slices.Backward(w) {
		for r := port; r <= mode; r++ {
			if w[i:i+1].has(roles[r]) && (i == len(w)-1 || r != dbName && !w[len(w)-1:].has("TYPE ID PREFIX FORMAT HEADER ISSUER ALGORITHM")) {
				return r
			}
		}
	}
	return other
}

// isListenSetting reports whether the named setting is the port or address on which the program listens.
func isListenSetting(name string) bool {
	w, r := wordsOf(name), roleOf(name)
	return (r == port || r == address) && (len(w) == 1 || w[len(w)-2:].has("HTTP SERVER APP API LISTEN BIND WEB SERVICE REST RUN BACKEND SRV") && !w.has("SMTP MAIL EMAIL GRPC METRICS"))
}

// generateValue returns a value for v that the program is likely to accept.
func (f *finder) generateValue(v variable) string {
	w, r, k := wordsOf(v.name), roleOf(v.name), f.kindByName(v.name)
	if v.shape == dsnText && (k == "" || k == f.database) {
		k, r = f.database, connURL
	}
	if r == address && k != "" && v.shape == anyText && f.hasPortVariable(k) {
		r = host
	}
	if value, ok := serverValue(v, r, k); ok {
		return value
	}
	switch {
	case v.shape == boolean || r == toggle && v.shape == anyText:
		return strconv.FormatBool(w.has(migrationWords) && !w.has("SKIP DISABLE NO ONLY DOWN RESET"))
	case v.shape == duration || r == timeSpan && v.shape == anyText && !w.has("ZONE"):
		return map[bool]string{false: "1h", true: "30s"}[w.has("TIMEOUT INTERVAL DELAY")]
	case r == port || v.shape == barePort && r != password:
		return portValue(v)
	case v.shape == integer || r == count:
		return numberValue(w, r)
	case r == secret || r == password || v.length > 0:
		return secretValue(v)
	case len(v.choices) > 0:
		i := slices.IndexFunc(v.choices, func(c string) bool { return strings.HasPrefix(c, "dev") || c == "local" })
		return v.choices[max(i, 0)]
	case r == address && isListenSetting(v.name):
		return ":8080"
	case r == address || v.shape == hostPort:
		return "localhost:" + portValue(variable{name: v.name})
	case r == connURL || v.shape == urlText:
		return "http://localhost:3000"
	case r == file && w.has("CONFIG CONF CFG") && len(f.configs) > 0:
		return f.configs[0].path
	case (r == file || r == directory) && w.has("MIGRATION MIGRATIONS"):
		return f.migrationsDir()
	}
	return plainValue(w, r)
}

// hasPortVariable reports whether the port of a server has a variable of its own.
func (f *finder) hasPortVariable(k Kind) bool {
	return slices.ContainsFunc(f.vars.all, func(v *variable) bool { return roleOf(v.name) == port && f.kindByName(v.name) == k })
}

// serverValue returns the part of a server's address or credentials that v is for, and whether v is such a setting.
func serverValue(v variable, r role, k Kind) (string, bool) {
	if k == "" || v.shape == boolean || v.shape == duration {
		return "", false
	}
	if k == sqlite {
		return map[bool]string{false: "app.db", true: "sqlite3"}[r == driver], r == connURL || r == file || r == dbName || r == driver
	}
	number := strconv.Itoa(k.info().port)
	at := "localhost:" + number
	sql := k == Postgres || k == MySQL
	switch {
	case r == port:
		return number, true
	case r == dbName && (k == Redis || v.shape == integer):
		return "0", true
	case v.shape == integer:
	case v.shape == hostPort && !sql, r == address && v.shape != urlText && k != "rabbitmq" && k != NATS, k == Kafka && r == connURL:
		return at, true
	case r == connURL || r == address:
		return cmp.Or(map[Kind]string{
			Postgres: "postgres://app:app@" + at + "/app?sslmode=disable", MySQL: "app:app@tcp(" + at + ")/app?parseTime=true",
			Redis: "redis://" + at + "/0", NATS: "nats://" + at, "mongodb": "mongodb://" + at, "rabbitmq": "amqp://app:app@" + at + "/",
		}[k], "http://"+at), true
	case r == user || r == password || r == dbName:
		return "app", true
	case r == driver || wordsOf(v.name).has("TYPE") && sql:
		return string(k), true
	}
	return "", false
}

// portValue returns a port derived from the name of v. Different names get different ports, because the program may
// listen on all of them.
func portValue(v variable) string {
	w, number := wordsOf(v.name), 0
	for _, c := range v.name {
		number = (number*31 + int(c)) % 1000
	}
	number += 7000
	switch {
	case w.has("SMTP MAIL EMAIL"):
		number = 587
	case isListenSetting(v.name):
		number = 8080
	}
	if v.shape == hostPort {
		return ":" + strconv.Itoa(number)
	}
	return strconv.Itoa(number)
}

func numberValue(w words, r role) string {
	switch {
	case w.has("MIN") && r == count:
		return "1"
	case w.has("SECONDS SECS SEC MS"):
		return "3600"
	case r == timeSpan || w.has("MINUTES MINS HOURS HOUR DAYS"):
		return "60"
	case w.has("CONN CONNS CONNECTIONS POOL COST WORKERS RETRIES ATTEMPTS"):
		return "10"
	case w.has("BYTES SIZE") && !w.has("MB BATCH PAGE"):
		return "1048576"
	case w.has("LIMIT RATE RPS BURST MAX"):
		return "1000"
	}
	return "10"
}

// secretValue returns a secret of 32 characters, or of the length that the source requires. Different names get
// different secrets.
func secretValue(v variable) string {
	text := "Aa1" + strings.ToLower(strings.Join(wordsOf(v.name), ""))
	length := 32
	if v.length > 32 || v.exact {
		length = v.length
	}
	text = (text + strings.Repeat("Zq7Xw4Vk9Jm2Rt5Ny8Hb3", length/20+1))[:length]
	switch v.shape {
	case base64Text:
		return base64.StdEncoding.EncodeToString([]byte(text))
	case hexText:
		return hex.EncodeToString([]byte(text))
	default:
		return text
	}
}

func plainValue(w words, r role) string {
	switch {
	case w.has("GIN") && r == mode:
		return "release"
	case w.has("TZ TIMEZONE ZONE"):
		return "UTC"
	case r == host && (len(w) == 1 || w.has("HTTP SERVER APP LISTEN BIND")) && !w.has("DOMAIN SMTP MAIL"):
		return "0.0.0.0"
	case w.has("LEVEL"):
		return "info"
	case w.has("REGION"):
		return "us-east-1"
	case w.has("SCHEMA"):
		return "public"
	case w.has("CHARSET"):
		return "utf8mb4"
	case r == other && w.has("EMAIL SENDER FROM MAIL"):
		return "app@example.com"
	}
	return cmp.Or(map[role]string{host: "localhost", sslMode: "disable", mode: "development", directory: ".", file: "data"}[r], "app")
}

var (
	placeholder = regexp.MustCompile(`(?i)<[\w -]+>|^\[[a-z][\w -]*\]$|\[your|\{\{.*\}\}|^\{\w+\}$|(^|[^a-z])your[-_ ]|^your[a-z]|change[-_ ]?(me|this|it)|replace[-_ ]?(me|this|with)|[-_]here$|^(x{3,}|\*{3,}|\.{3}|\?+|todo|tbd|placeholder)$`)
	wordForPort = regexp.MustCompile(`(@|@tcp\(|://)[\w.-]+:[A-Za-z_]+([/)]|$)|\bport=([A-Za-z_]|\s|$)|@:|://:?/|@tcp\(:?\)`)
)

// isUsable reports whether a value from a file is not a placeholder and has the syntax that v requires.
func (f *finder) isUsable(v variable, value string) bool {
	r := roleOf(v.name)
	if placeholder.MatchString(value) && (r != other || !strings.Contains(value, "@")) {
		return false
	}
	if v.shape != base64Text && v.shape != hexText && (len(value) < v.length || v.exact && len(value) != v.length) {
		return false
	}
	var err error
	switch k := f.kindByName(v.name); {
	case v.shape == integer && !strings.ContainsAny(value, "0123456789"):
		return false
	case v.shape == duration && !strings.ContainsAny(value, "0123456789"):
		_, err = time.ParseDuration(value)
	case v.shape == hexText && r == secret:
		_, err = hex.DecodeString(value)
	case v.shape == base64Text && r == secret:
		_, err = base64.StdEncoding.DecodeString(strings.NewReplacer("-", "+", "_", "/").Replace(value))
	case r == port && v.shape != boolean && !slices.Contains([]string{"true", "false", "yes", "no"}, value):
		return strings.ContainsAny(value, "123456789") || value == "0" && !isListenSetting(v.name)
	case r == connURL && (k == Postgres || k == MySQL):
		return !wordForPort.MatchString(value) && (strings.ContainsAny(value, ":=/") || !wordsOf(v.name).has("URL URI DSN"))
	}
	return err == nil
}

var tlsOptions = []struct {
	on  *regexp.Regexp
	off string
}{
	{regexp.MustCompile(`\bsslmode=(require|verify-ca|verify-full)`), "sslmode=disable"},
	{regexp.MustCompile(`\bchannel_binding=require`), "channel_binding=disable"},
	{regexp.MustCompile(`([?&])(tls|ssl)=[\w-]+`), "$1$2=false"},
	{regexp.MustCompile(`&ssl(rootcert|cert|key)=[^&]*| ssl(rootcert|cert|key)=\S*`), ""},
	{regexp.MustCompile(`^(redis|amqp)s://`), "$1://"},
}

// adapt adjusts a value for the simulated machine, which has neither TLS nor the directories of a container image.
func (f *finder) adapt(name, value string) string {
	rest, scheme := strings.CutPrefix(value, "file://")
	r := roleOf(name)
	if !path.IsAbs(rest) || strings.ContainsAny(rest, " $") || r != file && r != directory && kindByValue(rest) != sqlite && !scheme {
		return f.withoutTLS(name, value)
	}
	for tail := rest; strings.Contains(tail, "/"); {
		_, tail, _ = strings.Cut(tail, "/")
		if tail != "" && (isFile(tail) && path.Ext(tail) != ".env" || exists(tail) && (r == directory || wordsOf(name).has("MIGRATION MIGRATIONS"))) {
			return value[:len(value)-len(rest)] + tail
		}
	}
	if kindByValue(rest) == sqlite && !scheme {
		return path.Base(rest)
	}
	return value
}

// withoutTLS turns TLS off in a setting of a server.
func (f *finder) withoutTLS(name, value string) string {
	w, r, k, lower := wordsOf(name), roleOf(name), f.kindByName(name), strings.ToLower(value)
	switch {
	case (r == sslMode || w.has("SSL")) && slices.Contains([]string{"require", "verify-ca", "verify-full"}, lower):
		return "disable"
	case k != "" && r == toggle && w.has("SSL TLS SECURE") && !w.has("DISABLE DISABLED SKIP NO") && (lower == "true" || lower == "1"):
		return map[string]string{"true": "false", "1": "0"}[lower]
	case k == S3 && r == connURL && strings.HasPrefix(value, "https://") && w.has("ENDPOINT"):
		return "http://localhost:9000"
	case k == NATS && strings.HasPrefix(value, "tls://"):
		return "nats" + value[len("tls"):]
	case kindByValue(value) != "":
		for _, o := range tlsOptions {
			value = o.on.ReplaceAllString(value, o.off)
		}
	}
	return value
}
