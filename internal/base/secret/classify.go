package secret

import (
	"regexp"
	"slices"
	"strings"
)

var (
	wordStart    = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	variableName = regexp.MustCompile(`^[A-Z][A-Z0-9_]*$`)
	shellName    = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	alphanumeric = regexp.MustCompile(`[\pL\pN]+`)
	asciiWord    = regexp.MustCompile(`[A-Z0-9]+`)
)

// wordsOf splits API_KEY, api-key and apiKey alike, into upper-case words.
func wordsOf(name string) []string {
	return asciiWord.FindAllString(strings.ToUpper(wordStart.ReplaceAllString(name, "$1 $2")), -1)
}

// These match the words of a name, joined by underscores.
var (
	secretWord = regexp.MustCompile(`_AUTH$|(?:PASSWORD|PASSWD|PASSPHRASE|SECRET|TOKEN|CREDENTIAL|(?:API|ACCESS|SECRET|PRIVATE|MASTER)KEY|` +
		`SESS(?:ION)?_?ID|._KEY|._PWD|(?:^|_)(?:(?:DB)?PASS|PW|AUTHORIZATION|JWT|SALT|PEPPER|SIGNATURE|OTP|PIN|SID))S?\d*(?:_|$)`)
	harmlessWord = regexp.MustCompile(`(?:^|_)(?:(?:IDEMPOTENCY|PRIMARY|FOREIGN|SORT|PARTITION|ROUTING|CACHE|OBJECT|PUBLIC)_KEY|` +
		`ID|UUID|TYPE|NAME|USER|USERNAME|EMAIL|HOST|HOSTNAME|DOMAIN|PORT|ADDR|ADDRESS|URL|URI|DSN|ENDPOINT|ORIGIN|BROKER|REGION|BUCKET|TOPIC|QUEUE|` +
		`DB|DATABASE|SCHEMA|DRIVER|FILE|PATH|DIR|PREFIX|FORMAT|HEADER|ISSUER|AUDIENCE|ALGORITHM|METHOD|ENV|ENVIRONMENT|MODE|SSLMODE|LEVEL|VERSION|IMAGE|` +
		`TZ|TIMEZONE|LANG|LOCALE|CHARSET|ENABLED|DISABLED|REQUIRED|TTL|TIMEOUT|TIME|DURATION|INTERVAL|LIFETIME|LIFESPAN|EXPIR[A-Z]+|AGE|AT|IN|` +
		`SECOND|MINUTE|HOUR|DAY|LENGTH|SIZE|COUNT|COST|LIMIT|BOUNDARY|SUM|HASH|DIGEST|ETAG)S?$`)
)

// harmlessName reports whether the last word of a name marks its value as public, as in TOKEN_TTL.
func harmlessName(name string) bool {
	words := strings.Join(wordsOf(name), "_")
	return harmlessWord.MatchString(words) && !strings.HasSuffix(words, "SESSION_ID")
}

// secretName reports whether a name marks its value as a secret.
func secretName(name string) bool {
	return secretWord.MatchString(strings.Join(wordsOf(name), "_")) && !harmlessName(name)
}

// harmlessHeader matches the HTTP headers that carry no credentials. All others may.
var harmlessHeader = regexp.MustCompile(`(?i)^(?:accept.*|content-.*|if-.*|sec-(?:ch|fetch)-.*|x-forwarded-.*|(?:x-)?idempotency-key|` +
	`x-(?:request|correlation)-id|x-requested-with|user-agent|host|origin|referer|range|cache-control|pragma|priority|prefer|connection|date|` +
	`etag|location|traceparent)$`)

// commonWords are default passwords, and words that occur in reports for other reasons.
var commonWords = strings.Fields(`password secret postgres postgresql mariadb mongodb rabbitmq minioadmin example changeme default
	localhost development production staging testing release enabled disabled disable require public server service database docker
	request requests answer answers faults failed holds violated undecided verdict seconds sequitur`)

// distinctive reports whether a secret is unusual enough to be masked wherever it occurs.
func distinctive(value string) bool {
	if len(value) < 6 {
		return len(value) >= keyLength && strings.ContainsAny(value, "0123456789") && !plainValue.MatchString(value)
	}
	return !slices.Contains(commonWords, strings.ToLower(value))
}

var (
	// plainValue matches numbers, durations, sizes and versions.
	plainValue = regexp.MustCompile(`^(?:v?[\d.:,-]{1,10}|(?:[\d.]{1,6}[A-Za-zµ]{1,3}){1,3})$`)
	// location matches paths, host names and e-mail addresses.
	location = regexp.MustCompile(`^(?:\.{0,2}/[\w./-]*|[\w@-]+(?:\.[\w@-]+)+(?::\d+)?|[\w-]*:\d+)$`)
	// connection matches URLs and DSNs, of which only parts are secret.
	connection = regexp.MustCompile(`^[a-zA-Z][\w+.:-]*://|@(?:tcp|unix)\(|(?:^| )(?:host|dbname)=`)
	// word matches a word in one case or in camel case, with a few digits after it, or a number.
	word       = regexp.MustCompile(`^(?:(?:\pL\p{Ll}{1,14}(?:\p{Lu}\p{Ll}{1,14}){0,5}|\p{Lu}{1,12})\d{0,2}|\d{1,10}|.{1,4})$`)
	singleWord = regexp.MustCompile(`^\pL\p{Ll}{1,11}$`)
	tokenText  = regexp.MustCompile(`^[\w+~%-][\w+/.~%:-]*=*$`)
	identifier = regexp.MustCompile(`^(?:[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|[[:xdigit:]]{24}|\d{4}-\d\d-\d\d.*)$`)

	// noValue matches booleans, nulls and references to variables.
	noValue = regexp.MustCompile(`^(?:(?i:true|false|null|nil|none)|\$\{.*\}|\{\{.*\}\}|\$[A-Z_]+)$`)
	// requestWord matches the words of a request that clients fill in, such as $token.
	requestWord = regexp.MustCompile(`^\$[a-z]\w*$|\$(?:value|number|newid|client)`)
	// generated matches the values that clients put in place of such words. A failure trace is about them.
	generated = regexp.MustCompile(`\bv\d{5}\b|^\d{5}$|5e900000-0000-4000-8000-`)
)

// readable reports whether a value consists of words and numbers, unlike a random string.
func readable(value string) bool {
	return !slices.ContainsFunc(alphanumeric.FindAllString(value, -1), func(run string) bool { return !word.MatchString(run) })
}

// ordinary reports whether a value is harmless under a name that does not suggest a secret.
func ordinary(value string) bool {
	return len(value) < 6 || !distinctive(value) || connection.MatchString(value) ||
		readable(value) && (plainValue.MatchString(value) || location.MatchString(value))
}

// random reports whether a value looks like a generated key of at least the given length, and not like an ID or a date.
func random(value string, length int) bool {
	return len(value) >= length && tokenText.MatchString(value) && !connection.MatchString(value) && !readable(value) && !identifier.MatchString(value)
}

// The lengths from which a random value is a secret: where the user supplied it under an unknown name, and anywhere else.
const (
	shortKey = 8
	longKey  = 20
)
