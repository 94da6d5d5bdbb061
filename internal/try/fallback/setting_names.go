package fallback

import (
	"slices"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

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
	w := project.Words(name)
	switch {
	case w.HasAnyOf("SSL") && w.HasAnyOf("MODE"):
		return roleSSLMode
	case w.HasAnyOf("MAX MIN") && w.HasAnyOf("CONN CONNECTION"):
		if !w.HasAnyOf(wordsByValueKind[roleDuration]) {
			return roleCount
		}
	case w.HasAnyOf("USE ENABLE DISABLE SKIP AUTO IS"):
		return roleToggle
	}
	for i := range slices.Backward(w) {
		for r := rolePort; r <= roleMode; r++ {
			if w[i:i+1].HasAnyOf(wordsByValueKind[r]) && (i == len(w)-1 || r != roleDBName && !w[len(w)-1:].HasAnyOf("TYPE ID PREFIX FORMAT HEADER ISSUER ALGORITHM")) {
				return r
			}
		}
	}
	return roleOther
}

// isListenSetting reports whether the named setting is the port or address on which the program listens.
func isListenSetting(name string) bool {
	w, r := project.Words(name), valueKindFromSettingName(name)
	return (r == rolePort || r == roleAddress) && (len(w) == 1 || w[len(w)-2:].HasAnyOf("HTTP SERVER APP API LISTEN BIND WEB SERVICE REST RUN BACKEND SRV") && !w.HasAnyOf("SMTP MAIL EMAIL GRPC METRICS"))
}
