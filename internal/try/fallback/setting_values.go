package fallback

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// generateEnvValue returns a value for the environment variable v that the program is likely to accept.
func (f *startupFinder) generateEnvValue(v envVar) string {
	w, r, k := project.Words(v.name), valueKindFromSettingName(v.name), f.ServerKindForSetting(v.name)
	if v.shape == dsnText && (k == "" || k == f.Database) {
		k, r = f.Database, roleURL
	}
	if r == roleAddress && k != "" && v.shape == anyText && f.hasServerPortEnvVar(k) {
		r = roleHost
	}
	if value, ok := serverSettingValue(v, r, k); ok {
		return value
	}
	switch {
	case v.shape == booleanText || r == roleToggle && v.shape == anyText:
		return strconv.FormatBool(w.HasAnyOf(migrationWords) && !w.HasAnyOf("SKIP DISABLE NO ONLY DOWN RESET"))
	case v.shape == durationText || r == roleDuration && v.shape == anyText && !w.HasAnyOf("ZONE"):
		return map[bool]string{false: "1h", true: "30s"}[w.HasAnyOf("TIMEOUT INTERVAL DELAY")]
	case r == rolePort || v.shape == barePort && r != rolePassword:
		return generatePort(v)
	case v.shape == integerText || r == roleCount:
		return generateSettingNumber(w, r)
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
	case r == roleFile && w.HasAnyOf("CONFIG CONF CFG") && len(f.configs) > 0:
		return f.configs[0].path
	case (r == roleFile || r == roleDirectory) && w.HasAnyOf("MIGRATION MIGRATIONS"):
		return f.migrationsDir()
	}
	return generateSettingText(w, r)
}

// hasServerPortEnvVar reports whether the program reads the port of server k from a separate environment variable.
func (f *startupFinder) hasServerPortEnvVar(k project.ServerKind) bool {
	return slices.ContainsFunc(f.vars.all, func(v *envVar) bool {
		return valueKindFromSettingName(v.name) == rolePort && f.ServerKindForSetting(v.name) == k
	})
}

// serverSettingValue returns a value for the environment variable v if v holds a part of the address or the credentials
// of the server of kind k. The second result reports whether it does.
func serverSettingValue(v envVar, r settingValueKind, k project.ServerKind) (string, bool) {
	if k == "" || v.shape == booleanText || v.shape == durationText {
		return "", false
	}
	if k == project.SQLite {
		return map[bool]string{false: "app.db", true: "sqlite3"}[r == roleDriver], r == roleURL || r == roleFile || r == roleDBName || r == roleDriver
	}
	number := strconv.Itoa(k.Port())
	at := "localhost:" + number
	sql := k == project.Postgres || k == project.MySQL
	switch {
	case r == rolePort:
		return number, true
	case r == roleDBName && (k == project.Redis || v.shape == integerText):
		return "0", true
	case v.shape == integerText:
	case v.shape == hostPort && !sql, r == roleAddress && v.shape != urlText && k != "rabbitmq" && k != project.NATS, k == project.Kafka && r == roleURL:
		return at, true
	case r == roleURL || r == roleAddress:
		return cmp.Or(map[project.ServerKind]string{
			project.Postgres: "postgres://app:app@" + at + "/app?sslmode=disable", project.MySQL: "app:app@tcp(" + at + ")/app?parseTime=true",
			project.Redis: "redis://" + at + "/0", project.NATS: "nats://" + at, "mongodb": "mongodb://" + at, "rabbitmq": "amqp://app:app@" + at + "/",
		}[k], "http://"+at), true
	case r == roleUser || r == rolePassword || r == roleDBName:
		return "app", true
	case r == roleDriver || project.Words(v.name).HasAnyOf("TYPE") && sql:
		return string(k), true
	}
	return "", false
}

// generatePort returns a port number for the environment variable v, derived from its name. Different names get
// different ports, because the program may listen on all of them.
func generatePort(v envVar) string {
	w, number := project.Words(v.name), 0
	for _, c := range v.name {
		number = (number*31 + int(c)) % 1000
	}
	number += 7000
	switch {
	case w.HasAnyOf("SMTP MAIL EMAIL"):
		number = 587
	case isListenSetting(v.name):
		number = 8080
	}
	if v.shape == hostPort {
		return ":" + strconv.Itoa(number)
	}
	return strconv.Itoa(number)
}

func generateSettingNumber(w project.NameWords, r settingValueKind) string {
	switch {
	case w.HasAnyOf("MIN") && r == roleCount:
		return "1"
	case w.HasAnyOf("SECONDS SECS SEC MS"):
		return "3600"
	case r == roleDuration || w.HasAnyOf("MINUTES MINS HOURS HOUR DAYS"):
		return "60"
	case w.HasAnyOf("CONN CONNS CONNECTIONS POOL COST WORKERS RETRIES ATTEMPTS"):
		return "10"
	case w.HasAnyOf("BYTES SIZE") && !w.HasAnyOf("MB BATCH PAGE"):
		return "1048576"
	case w.HasAnyOf("LIMIT RATE RPS BURST MAX"):
		return "1000"
	}
	return "10"
}

// generateSecret returns a secret value for the environment variable v. It has 32 characters, or the length that the
// program requires. Different variables get different secrets.
func generateSecret(v envVar) string {
	text := "Aa1" + strings.ToLower(strings.Join(project.Words(v.name), ""))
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

func generateSettingText(w project.NameWords, r settingValueKind) string {
	switch {
	case w.HasAnyOf("GIN") && r == roleMode:
		return "release"
	case w.HasAnyOf("TZ TIMEZONE ZONE"):
		return "UTC"
	case r == roleHost && (len(w) == 1 || w.HasAnyOf("HTTP SERVER APP LISTEN BIND")) && !w.HasAnyOf("DOMAIN SMTP MAIL"):
		return "0.0.0.0"
	case w.HasAnyOf("LEVEL"):
		return "info"
	case w.HasAnyOf("REGION"):
		return "us-east-1"
	case w.HasAnyOf("SCHEMA"):
		return "public"
	case w.HasAnyOf("CHARSET"):
		return "utf8mb4"
	case r == roleOther && w.HasAnyOf("EMAIL SENDER FROM MAIL"):
		return "app@example.com"
	}
	return cmp.Or(map[settingValueKind]string{roleHost: "localhost", roleSSLMode: "disable", roleMode: "development", roleDirectory: ".", roleFile: "data"}[r], "app")
}

// isUsableValue reports whether a value from a file can be used for the environment variable v: it is not a
// placeholder, and it has the syntax that the program expects.
func (f *startupFinder) isUsableValue(v envVar, value string) bool {
	r := valueKindFromSettingName(v.name)
	if project.Placeholder.MatchString(value) && (r != roleOther || !strings.Contains(value, "@")) {
		return false
	}
	if v.shape != base64Text && v.shape != hexText && (len(value) < v.length || v.exact && len(value) != v.length) {
		return false
	}
	var err error
	switch k := f.ServerKindForSetting(v.name); {
	case v.shape == integerText && !strings.ContainsAny(value, "0123456789"):
		return false
	case v.shape == durationText && !strings.ContainsAny(value, "0123456789"):
		_, err = time.ParseDuration(value)
	case v.shape == hexText && r == roleSecret:
		_, err = hex.DecodeString(value)
	case v.shape == base64Text && r == roleSecret:
		_, err = base64.StdEncoding.DecodeString(strings.NewReplacer("-", "+", "_", "/").Replace(value))
	case r == rolePort && v.shape != booleanText && !slices.Contains([]string{"true", "false", "yes", "no"}, value):
		return strings.ContainsAny(value, "123456789") || value == "0" && !isListenSetting(v.name)
	case r == roleURL && (k == project.Postgres || k == project.MySQL):
		return !project.InvalidPortInDSN.MatchString(value) && (strings.ContainsAny(value, ":=/") || !project.Words(v.name).HasAnyOf("URL URI DSN"))
	}
	return err == nil
}

// adaptSettingToSimulation rewrites the value of a setting so that it works in the simulation, which supports no TLS
// and lacks the directories of a container image.
func (f *startupFinder) adaptSettingToSimulation(name, value string) string {
	rest, scheme := strings.CutPrefix(value, "file://")
	r := valueKindFromSettingName(name)
	if !path.IsAbs(rest) || strings.ContainsAny(rest, " $") || r != roleFile && r != roleDirectory && project.ServerKindForAddress(rest) != project.SQLite && !scheme {
		return f.withoutTLS(name, value)
	}
	for tail := rest; strings.Contains(tail, "/"); {
		_, tail, _ = strings.Cut(tail, "/")
		if tail != "" && (project.IsFile(tail) && path.Ext(tail) != ".env" || project.Exists(tail) && (r == roleDirectory || project.Words(name).HasAnyOf("MIGRATION MIGRATIONS"))) {
			return value[:len(value)-len(rest)] + tail
		}
	}
	if project.ServerKindForAddress(rest) == project.SQLite && !scheme {
		return path.Base(rest)
	}
	return value
}

// withoutTLS returns the value of a server's setting, changed if necessary so that the client does not use TLS.
func (f *startupFinder) withoutTLS(name, value string) string {
	w, r, k, lower := project.Words(name), valueKindFromSettingName(name), f.ServerKindForSetting(name), strings.ToLower(value)
	switch {
	case (r == roleSSLMode || w.HasAnyOf("SSL")) && slices.Contains([]string{"require", "verify-ca", "verify-full"}, lower):
		return "disable"
	case k != "" && r == roleToggle && w.HasAnyOf("SSL TLS SECURE") && !w.HasAnyOf("DISABLE DISABLED SKIP NO") && (lower == "true" || lower == "1"):
		return map[string]string{"true": "false", "1": "0"}[lower]
	case k == project.S3 && r == roleURL && strings.HasPrefix(value, "https://") && w.HasAnyOf("ENDPOINT"):
		return "http://localhost:9000"
	case k == project.NATS && strings.HasPrefix(value, "tls://"):
		return "nats" + value[len("tls"):]
	case project.ServerKindForAddress(value) != "":
		return project.AddressWithoutTLS(value)
	}
	return value
}
