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

// settingNameWords is the name of a setting split into upper-case words, such as DB and URL for dbURL.
type settingNameWords []string

var (
	wordStart = regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z])`)
	wordText  = regexp.MustCompile(`[A-Z0-9]+`)
)

// splitSettingName splits a name into upper-case words. DB_URL, db.url and dbURL all yield DB and URL.
func splitSettingName(name string) settingNameWords {
	return wordText.FindAllString(strings.ToUpper(wordStart.ReplaceAllString(name, "$1$3 $2$4")), -1)
}

// hasAnyOf reports whether any of the words is in the space-separated list.
func (w settingNameWords) hasAnyOf(list string) bool {
	return slices.ContainsFunc(w, func(word string) bool { return strings.Contains(" "+list+" ", " "+word+" ") })
}

// settingValueKind is the kind of value that the name of a setting suggests, such as a port or a password.
type settingValueKind int

const (
	roleOther settingValueKind = iota
	rolePort
	roleHost
	roleAddress // host:port
	roleURL     // a URL or a DSN
	roleUser
	rolePassword
	roleSecret
	roleDBName
	roleSSLMode
	roleToggle
	roleDuration // a duration
	roleCount
	roleFile
	roleDirectory
	roleDriver
	roleMode
)

// wordsByValueKind lists, for each kind of setting (port, password and so on), the words that indicate it in a
// setting's name. If a name contains several such words, the last one decides.
var wordsByValueKind = map[settingValueKind]string{
	rolePort:      "PORT PGPORT DBPORT",
	roleHost:      "HOST HOSTNAME PGHOST DBHOST DOMAIN IP",
	roleAddress:   "ADDR ADDRESS ADDRS ADDRESSES BROKER BROKERS SERVERS LISTEN BIND HOSTS",
	roleURL:       "URL URI DSN DBURL DBSTRING SOURCE DATASOURCE ENDPOINT CONN CONNECTION CONNSTR CONNECTIONSTRING ORIGIN ORIGINS URLS",
	roleUser:      "USER USERNAME PGUSER DBUSER",
	rolePassword:  "PASSWORD PASS PASSWD PWD PGPASSWORD DBPASS",
	roleSecret:    "SECRET KEY TOKEN SALT PEPPER APIKEY SECRETKEY SIGNATURE",
	roleDBName:    "NAME DB DATABASE DBNAME PGDATABASE",
	roleSSLMode:   "SSLMODE PGSSLMODE",
	roleToggle:    "ENABLED ENABLE DISABLED DISABLE DEBUG SSL TLS SECURE",
	roleDuration:  "TIMEOUT TTL DURATION INTERVAL EXPIRY EXPIRES EXPIRE EXPIRATION LIFETIME TIME WINDOW DELAY AGE PERIOD",
	roleCount:     "SECONDS SECS SEC MS MINUTES MINS HOURS HOUR DAYS CONNS CONNECTIONS SIZE LIMIT COUNT RETRIES ATTEMPTS BURST RPS COST WORKERS BYTES MB MAX MIN LENGTH",
	roleFile:      "FILE PATH CONFIG CERT",
	roleDirectory: "DIR FOLDER DIRECTORY",
	roleDriver:    "DRIVER DIALECT",
	roleMode:      "ENV ENVIRONMENT MODE STAGE",
}

func valueKindFromSettingName(name string) settingValueKind {
	w := splitSettingName(name)
	switch {
	case w.hasAnyOf("SSL") && w.hasAnyOf("MODE"):
		return roleSSLMode
	case w.hasAnyOf("MAX MIN") && w.hasAnyOf("CONN CONNECTION"):
		if !w.hasAnyOf(wordsByValueKind[roleDuration]) {
			return roleCount
		}
	case w.hasAnyOf("USE ENABLE DISABLE SKIP AUTO IS"):
		return roleToggle
	}
	for i := range slices.Backward(w) {
		for r := rolePort; r <= roleMode; r++ {
			if w[i:i+1].hasAnyOf(wordsByValueKind[r]) && (i == len(w)-1 || r != roleDBName && !w[len(w)-1:].hasAnyOf("TYPE ID PREFIX FORMAT HEADER ISSUER ALGORITHM")) {
				return r
			}
		}
	}
	return roleOther
}

// isListenSetting reports whether the named setting is the port or address on which the program listens.
func isListenSetting(name string) bool {
	w, r := splitSettingName(name), valueKindFromSettingName(name)
	return (r == rolePort || r == roleAddress) && (len(w) == 1 || w[len(w)-2:].hasAnyOf("HTTP SERVER APP API LISTEN BIND WEB SERVICE REST RUN BACKEND SRV") && !w.hasAnyOf("SMTP MAIL EMAIL GRPC METRICS"))
}

// generateEnvValue returns a value for the environment variable v that the program is likely to accept.
func (f *requirementsFinder) generateEnvValue(v envVar) string {
	w, r, k := splitSettingName(v.name), valueKindFromSettingName(v.name), f.serverKindForSetting(v.name)
	if v.shape == dsnText && (k == "" || k == f.database) {
		k, r = f.database, roleURL
	}
	if r == roleAddress && k != "" && v.shape == anyText && f.hasServerPortEnvVar(k) {
		r = roleHost
	}
	if value, ok := serverSettingValue(v, r, k); ok {
		return value
	}
	switch {
	case v.shape == boolean || r == roleToggle && v.shape == anyText:
		return strconv.FormatBool(w.hasAnyOf(migrationWords) && !w.hasAnyOf("SKIP DISABLE NO ONLY DOWN RESET"))
	case v.shape == duration || r == roleDuration && v.shape == anyText && !w.hasAnyOf("ZONE"):
		return map[bool]string{false: "1h", true: "30s"}[w.hasAnyOf("TIMEOUT INTERVAL DELAY")]
	case r == rolePort || v.shape == barePort && r != rolePassword:
		return generatePort(v)
	case v.shape == integer || r == roleCount:
		return generateNumber(w, r)
	case r == roleSecret || r == rolePassword || v.length > 0:
		return generateSecret(v)
	case len(v.choices) > 0:
		i := slices.IndexFunc(v.choices, func(c string) bool { return strings.HasPrefix(c, "dev") || c == "local" })
		return v.choices[max(i, 0)]
	case r == roleAddress && isListenSetting(v.name):
		return ":8080"
	case r == roleAddress || v.shape == hostPort:
		return "localhost:" + generatePort(envVar{name: v.name})
	case r == roleURL || v.shape == urlText:
		return "http://localhost:3000"
	case r == roleFile && w.hasAnyOf("CONFIG CONF CFG") && len(f.configs) > 0:
		return f.configs[0].path
	case (r == roleFile || r == roleDirectory) && w.hasAnyOf("MIGRATION MIGRATIONS"):
		return f.migrationsDir()
	}
	return generateStringValue(w, r)
}

// hasServerPortEnvVar reports whether the program reads the port of server k from a separate environment variable.
func (f *requirementsFinder) hasServerPortEnvVar(k ServerKind) bool {
	return slices.ContainsFunc(f.vars.all, func(v *envVar) bool {
		return valueKindFromSettingName(v.name) == rolePort && f.serverKindForSetting(v.name) == k
	})
}

// serverSettingValue returns a value for the environment variable v if v holds a part of the address or the credentials
// of the server of kind k. The second result reports whether it does.
func serverSettingValue(v envVar, r settingValueKind, k ServerKind) (string, bool) {
	if k == "" || v.shape == boolean || v.shape == duration {
		return "", false
	}
	if k == sqlite {
		return map[bool]string{false: "app.db", true: "sqlite3"}[r == roleDriver], r == roleURL || r == roleFile || r == roleDBName || r == roleDriver
	}
	number := strconv.Itoa(k.serverInfo().port)
	at := "localhost:" + number
	sql := k == Postgres || k == MySQL
	switch {
	case r == rolePort:
		return number, true
	case r == roleDBName && (k == Redis || v.shape == integer):
		return "0", true
	case v.shape == integer:
	case v.shape == hostPort && !sql, r == roleAddress && v.shape != urlText && k != "rabbitmq" && k != NATS, k == Kafka && r == roleURL:
		return at, true
	case r == roleURL || r == roleAddress:
		return cmp.Or(map[ServerKind]string{
			Postgres: "postgres://app:app@" + at + "/app?sslmode=disable", MySQL: "app:app@tcp(" + at + ")/app?parseTime=true",
			Redis: "redis://" + at + "/0", NATS: "nats://" + at, "mongodb": "mongodb://" + at, "rabbitmq": "amqp://app:app@" + at + "/",
		}[k], "http://"+at), true
	case r == roleUser || r == rolePassword || r == roleDBName:
		return "app", true
	case r == roleDriver || splitSettingName(v.name).hasAnyOf("TYPE") && sql:
		return string(k), true
	}
	return "", false
}

// generatePort returns a port number for the environment variable v, derived from its name. Different names get
// different ports, because the program may listen on all of them.
func generatePort(v envVar) string {
	w, number := splitSettingName(v.name), 0
	for _, c := range v.name {
		number = (number*31 + int(c)) % 1000
	}
	number += 7000
	switch {
	case w.hasAnyOf("SMTP MAIL EMAIL"):
		number = 587
	case isListenSetting(v.name):
		number = 8080
	}
	if v.shape == hostPort {
		return ":" + strconv.Itoa(number)
	}
	return strconv.Itoa(number)
}

func generateNumber(w settingNameWords, r settingValueKind) string {
	switch {
	case w.hasAnyOf("MIN") && r == roleCount:
		return "1"
	case w.hasAnyOf("SECONDS SECS SEC MS"):
		return "3600"
	case r == roleDuration || w.hasAnyOf("MINUTES MINS HOURS HOUR DAYS"):
		return "60"
	case w.hasAnyOf("CONN CONNS CONNECTIONS POOL COST WORKERS RETRIES ATTEMPTS"):
		return "10"
	case w.hasAnyOf("BYTES SIZE") && !w.hasAnyOf("MB BATCH PAGE"):
		return "1048576"
	case w.hasAnyOf("LIMIT RATE RPS BURST MAX"):
		return "1000"
	}
	return "10"
}

// generateSecret returns a secret value for the environment variable v. It has 32 characters, or the length that the
// program requires. Different variables get different secrets.
func generateSecret(v envVar) string {
	text := "Aa1" + strings.ToLower(strings.Join(splitSettingName(v.name), ""))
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

func generateStringValue(w settingNameWords, r settingValueKind) string {
	switch {
	case w.hasAnyOf("GIN") && r == roleMode:
		return "release"
	case w.hasAnyOf("TZ TIMEZONE ZONE"):
		return "UTC"
	case r == roleHost && (len(w) == 1 || w.hasAnyOf("HTTP SERVER APP LISTEN BIND")) && !w.hasAnyOf("DOMAIN SMTP MAIL"):
		return "0.0.0.0"
	case w.hasAnyOf("LEVEL"):
		return "info"
	case w.hasAnyOf("REGION"):
		return "us-east-1"
	case w.hasAnyOf("SCHEMA"):
		return "public"
	case w.hasAnyOf("CHARSET"):
		return "utf8mb4"
	case r == roleOther && w.hasAnyOf("EMAIL SENDER FROM MAIL"):
		return "app@example.com"
	}
	return cmp.Or(map[settingValueKind]string{roleHost: "localhost", roleSSLMode: "disable", roleMode: "development", roleDirectory: ".", roleFile: "data"}[r], "app")
}

var (
	placeholderValue = regexp.MustCompile(`(?i)<[\w -]+>|^\[[a-z][\w -]*\]$|\[your|\{\{.*\}\}|^\{\w+\}$|(^|[^a-z])your[-_ ]|^your[a-z]|change[-_ ]?(me|this|it)|replace[-_ ]?(me|this|with)|[-_]here$|^(x{3,}|\*{3,}|\.{3}|\?+|todo|tbd|placeholder)$`)
	invalidPortInDSN = regexp.MustCompile(`(@|@tcp\(|://)[\w.-]+:[A-Za-z_]+([/)]|$)|\bport=([A-Za-z_]|\s|$)|@:|://:?/|@tcp\(:?\)`)
)

// isUsableValue reports whether a value from a file can be used for the environment variable v: it is not a
// placeholder, and it has the syntax that the program expects.
func (f *requirementsFinder) isUsableValue(v envVar, value string) bool {
	r := valueKindFromSettingName(v.name)
	if placeholderValue.MatchString(value) && (r != roleOther || !strings.Contains(value, "@")) {
		return false
	}
	if v.shape != base64Text && v.shape != hexText && (len(value) < v.length || v.exact && len(value) != v.length) {
		return false
	}
	var err error
	switch k := f.serverKindForSetting(v.name); {
	case v.shape == integer && !strings.ContainsAny(value, "0123456789"):
		return false
	case v.shape == duration && !strings.ContainsAny(value, "0123456789"):
		_, err = time.ParseDuration(value)
	case v.shape == hexText && r == roleSecret:
		_, err = hex.DecodeString(value)
	case v.shape == base64Text && r == roleSecret:
		_, err = base64.StdEncoding.DecodeString(strings.NewReplacer("-", "+", "_", "/").Replace(value))
	case r == rolePort && v.shape != boolean && !slices.Contains([]string{"true", "false", "yes", "no"}, value):
		return strings.ContainsAny(value, "123456789") || value == "0" && !isListenSetting(v.name)
	case r == roleURL && (k == Postgres || k == MySQL):
		return !invalidPortInDSN.MatchString(value) && (strings.ContainsAny(value, ":=/") || !splitSettingName(v.name).hasAnyOf("URL URI DSN"))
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

// adaptSettingToSimulation rewrites the value of a setting so that it works in the simulation, which supports no TLS
// and lacks the directories of a container image.
func (f *requirementsFinder) adaptSettingToSimulation(name, value string) string {
	rest, scheme := strings.CutPrefix(value, "file://")
	r := valueKindFromSettingName(name)
	if !path.IsAbs(rest) || strings.ContainsAny(rest, " $") || r != roleFile && r != roleDirectory && serverKindForAddress(rest) != sqlite && !scheme {
		return f.withoutTLS(name, value)
	}
	for tail := rest; strings.Contains(tail, "/"); {
		_, tail, _ = strings.Cut(tail, "/")
		if tail != "" && (isFile(tail) && path.Ext(tail) != ".env" || pathExists(tail) && (r == roleDirectory || splitSettingName(name).hasAnyOf("MIGRATION MIGRATIONS"))) {
			return value[:len(value)-len(rest)] + tail
		}
	}
	if serverKindForAddress(rest) == sqlite && !scheme {
		return path.Base(rest)
	}
	return value
}

// withoutTLS returns the value of a server's setting, changed if necessary so that the client does not use TLS.
func (f *requirementsFinder) withoutTLS(name, value string) string {
	w, r, k, lower := splitSettingName(name), valueKindFromSettingName(name), f.serverKindForSetting(name), strings.ToLower(value)
	switch {
	case (r == roleSSLMode || w.hasAnyOf("SSL")) && slices.Contains([]string{"require", "verify-ca", "verify-full"}, lower):
		return "disable"
	case k != "" && r == roleToggle && w.hasAnyOf("SSL TLS SECURE") && !w.hasAnyOf("DISABLE DISABLED SKIP NO") && (lower == "true" || lower == "1"):
		return map[string]string{"true": "false", "1": "0"}[lower]
	case k == S3 && r == roleURL && strings.HasPrefix(value, "https://") && w.hasAnyOf("ENDPOINT"):
		return "http://localhost:9000"
	case k == NATS && strings.HasPrefix(value, "tls://"):
		return "nats" + value[len("tls"):]
	case serverKindForAddress(value) != "":
		for _, o := range tlsOptions {
			value = o.on.ReplaceAllString(value, o.off)
		}
	}
	return value
}
