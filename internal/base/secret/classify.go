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

// splitName splits a name into upper-case words. API_KEY, api-key and apiKey all yield API and KEY.
func splitName(name string) []string {
	return asciiWord.FindAllString(strings.ToUpper(wordStart.ReplaceAllString(name, "$1 $2")), -1)
}

// These patterns classify a name after it has been split into upper-case words and joined with underscores.
var (
	secretWord = regexp.MustCompile(`_AUTH$|(?:PASSWORD|PASSWD|PASSPHRASE|SECRET|TOKEN|CREDENTIAL|(?:API|ACCESS|SECRET|PRIVATE|MASTER)KEY|` +
		`SESS(?:ION)?_?ID|._KEY|._PWD|(?:^|_)(?:(?:DB)?PASS|PW|AUTHORIZATION|JWT|SALT|PEPPER|SIGNATURE|OTP|PIN|SID))S?\d*(?:_|$)`)
	harmlessWord = regexp.MustCompile(`(?:^|_)(?:(?:IDEMPOTENCY|PRIMARY|FOREIGN|SORT|PARTITION|ROUTING|CACHE|OBJECT|PUBLIC)_KEY|` +
		`ID|UUID|TYPE|NAME|USER|USERNAME|EMAIL|HOST|HOSTNAME|DOMAIN|PORT|ADDR|ADDRESS|URL|URI|DSN|ENDPOINT|ORIGIN|BROKER|REGION|BUCKET|TOPIC|QUEUE|` +
		`DB|DATABASE|SCHEMA|DRIVER|FILE|PATH|DIR|PREFIX|FORMAT|HEADER|ISSUER|AUDIENCE|ALGORITHM|METHOD|ENV|ENVIRONMENT|MODE|SSLMODE|LEVEL|VERSION|IMAGE|` +
		`TZ|TIMEZONE|LANG|LOCALE|CHARSET|ENABLED|DISABLED|REQUIRED|TTL|TIMEOUT|TIME|DURATION|INTERVAL|LIFETIME|LIFESPAN|EXPIR[A-Z]+|AGE|AT|IN|` +
		`SECOND|MINUTE|HOUR|DAY|LENGTH|SIZE|COUNT|COST|LIMIT|BOUNDARY|SUM|HASH|DIGEST|ETAG)S?$`)
)

// isHarmlessName reports whether the last word of a variable or field name shows that its value is not a secret, as TTL
// does in TOKEN_TTL.
func isHarmlessName(name string) bool {
	words := strings.Join(splitName(name), "_")
	return harmlessWord.MatchString(words) && !strings.HasSuffix(words, "SESSION_ID")
}

// isSecretName reports whether a variable or field name, such as DB_PASSWORD, suggests that its value is a secret.
func isSecretName(name string) bool {
	return secretWord.MatchString(strings.Join(splitName(name), "_")) && !isHarmlessName(name)
}

// harmlessHeader matches the HTTP headers that carry no credentials. All others may.
var harmlessHeader = regexp.MustCompile(`(?i)^(?:accept.*|content-.*|if-.*|sec-(?:ch|fetch)-.*|x-forwarded-.*|(?:x-)?idempotency-key|` +
	`x-(?:request|correlation)-id|x-requested-with|user-agent|host|origin|referer|range|cache-control|pragma|priority|prefer|connection|date|` +
	`etag|location|traceparent)$`)

// commonWords lists default passwords and words that often occur in reports. A secret that equals one of them is masked
// only in the context in which it was found.
var commonWords = strings.Fields(`password secret postgres postgresql mariadb mongodb rabbitmq minioadmin example changeme default
	localhost development production staging testing release enabled disabled disable require public server service database docker
	request requests answer answers faults failed holds violated undecided verdict seconds sequitur`)

// isSafeToMaskEverywhere reports whether a secret is unusual enough to be masked wherever it occurs.
func isSafeToMaskEverywhere(value string) bool {
	if len(value) < 6 {
		return len(value) >= minPatternLength && strings.ContainsAny(value, "0123456789") && !plainValue.MatchString(value)
	}
	return !slices.Contains(commonWords, strings.ToLower(value))
}

var (
	// plainValue matches numbers, durations, sizes and versions.
	plainValue = regexp.MustCompile(`^(?:v?[\d.:,-]{1,10}|(?:[\d.]{1,6}[A-Za-zµ]{1,3}){1,3})$`)
	// pathOrHost matches paths, host names and e-mail addresses.
	pathOrHost = regexp.MustCompile(`^(?:\.{0,2}/[\w./-]*|[\w@-]+(?:\.[\w@-]+)+(?::\d+)?|[\w-]*:\d+)$`)
	// connectionString matches URLs and DSNs, of which only parts are secret.
	connectionString = regexp.MustCompile(`^[a-zA-Z][\w+.:-]*://|@(?:tcp|unix)\(|(?:^| )(?:host|dbname)=`)
	// wordOrNumber matches a word in one case or in camel case, with a few digits after it, or a number.
	wordOrNumber = regexp.MustCompile(`^(?:(?:\pL\p{Ll}{1,14}(?:\p{Lu}\p{Ll}{1,14}){0,5}|\p{Lu}{1,12})\d{0,2}|\d{1,10}|.{1,4})$`)
	singleWord   = regexp.MustCompile(`^\pL\p{Ll}{1,11}$`)
	tokenText    = regexp.MustCompile(`^[\w+~%-][\w+/.~%:-]*=*$`)
	idOrDate     = regexp.MustCompile(`^(?:[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|[[:xdigit:]]{24}|\d{4}-\d\d-\d\d.*)$`)

	// nullOrReference matches booleans, nulls and references to variables.
	nullOrReference = regexp.MustCompile(`^(?:(?i:true|false|null|nil|none)|\$\{.*\}|\{\{.*\}\}|\$[A-Z_]+)$`)
	// requestPlaceholder matches the placeholders in a request that simulated clients fill in, such as $token.
	requestPlaceholder = regexp.MustCompile(`^\$[a-z]\w*$|\$(?:value|number|newid|client)`)
	// generatedValue matches the values that simulated clients substitute for placeholders. They are not masked,
	// because a failure trace must show them.
	generatedValue = regexp.MustCompile(`\bv\d{5}\b|^\d{5}$|5e900000-[0-9a-f]{4}-4000-8000-`)
)

// isWordsAndNumbers reports whether a value consists of words and numbers, unlike a random string.
func isWordsAndNumbers(value string) bool {
	return !slices.ContainsFunc(alphanumeric.FindAllString(value, -1), func(run string) bool { return !wordOrNumber.MatchString(run) })
}

// isOrdinaryValue reports whether value looks like ordinary configuration, such as a number, a path or a URL. Such a
// value is not treated as a secret unless its name suggests one.
func isOrdinaryValue(value string) bool {
	return len(value) < 6 || !isSafeToMaskEverywhere(value) || connectionString.MatchString(value) ||
		isWordsAndNumbers(value) && (plainValue.MatchString(value) || pathOrHost.MatchString(value))
}

// looksRandom reports whether a value has at least minLength bytes and looks like a generated key, rather than an ID or
// a date.
func looksRandom(value string, minLength int) bool {
	return len(value) >= minLength && tokenText.MatchString(value) && !connectionString.MatchString(value) && !isWordsAndNumbers(value) && !idOrDate.MatchString(value)
}

// The minimum lengths at which a random-looking value counts as a secret. The first applies where the context suggests
// a key, as for a value that the user supplied under an unknown name. The second applies everywhere else.
const (
	minSuppliedKeyLength = 8
	minKeyLength         = 20
)
