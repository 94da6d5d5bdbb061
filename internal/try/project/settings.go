package project

import (
	"regexp"
	"slices"
	"strings"
)

// NameWords is the name of a setting split into upper-case words, such as DB and URL for dbURL.
type NameWords []string

var (
	wordStart = regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z])`)
	wordText  = regexp.MustCompile(`[A-Z0-9]+`)
)

// Words splits a name into upper-case words. DB_URL, db.url and dbURL all yield DB and URL.
func Words(name string) NameWords {
	return wordText.FindAllString(strings.ToUpper(wordStart.ReplaceAllString(name, "$1$3 $2$4")), -1)
}

// HasAnyOf reports whether any of the words is in the space-separated list.
func (w NameWords) HasAnyOf(list string) bool {
	return slices.ContainsFunc(w, func(word string) bool { return strings.Contains(" "+list+" ", " "+word+" ") })
}

// String joins the words with underscores.
func (w NameWords) String() string { return strings.Join(w, "_") }

// Patterns for values that the reader of an example file has to replace.
var (
	Placeholder      = regexp.MustCompile(`(?i)<[\w -]+>|:port$|^\[[a-z][\w -]*\]$|\[your|\{\{.*\}\}|^\{\w+\}$|(^|[^a-z])your[-_ ]|^your[a-z]|change[-_ ]?(me|this|it)|replace[-_ ]?(me|this|with)|[-_]here$|^(x{3,}|\*{3,}|\.{3}|\?+|todo|tbd|placeholder)$`)
	InvalidPortInDSN = regexp.MustCompile(`(@|@tcp\(|://)[\w.-]+:[A-Za-z_]+([/)]|$)|\bport=([A-Za-z_]|\s|$)|@:|://:?/|@tcp\(:?\)`)
)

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

// AddressWithoutTLS returns the address of a server without the options that make its client use TLS.
func AddressWithoutTLS(address string) string {
	for _, o := range tlsOptions {
		address = o.on.ReplaceAllString(address, o.off)
	}
	return address
}

// AWSSettings makes the AWS client libraries use the simulated S3 server.
const AWSSettings = `AWS_REGION=us-east-1
AWS_ACCESS_KEY_ID=app
AWS_SECRET_ACCESS_KEY=app
AWS_ENDPOINT_URL_S3=http://127.0.0.1:9000
AWS_EC2_METADATA_DISABLED=true`
