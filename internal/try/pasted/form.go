package pasted

import (
	"cmp"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
)

// formField is a field of an HTML form: a text value or an uploaded file.
type formField struct {
	name, value string
	file, kind  string // the name and the media type of a file
}

// multipartBoundary separates the parts of a multipart body. It is fixed so that runs are reproducible.
const multipartBoundary = "------------------------sequitur"

// setMultipart encodes fields as a multipart body.
func (d *rawRequest) setMultipart(fields []formField) {
	quote := strings.NewReplacer(`"`, "%22", "\r", "%0D", "\n", "%0A")
	var b strings.Builder
	for _, f := range fields {
		fmt.Fprintf(&b, "--%s\r\nContent-Disposition: form-data; name=\"%s\"", multipartBoundary, quote.Replace(f.name))
		if f.file != "" {
			fmt.Fprintf(&b, "; filename=\"%s\"", quote.Replace(f.file))
			f.kind = cmp.Or(f.kind, fileTypes[strings.ToLower(filepath.Ext(f.file))], "application/octet-stream")
		}
		if f.kind != "" {
			b.WriteString("\r\nContent-Type: " + f.kind)
		}
		b.WriteString("\r\n\r\n" + f.value + "\r\n")
	}
	d.body = b.String() + "--" + multipartBoundary + "--\r\n"
	d.setHeader("Content-Type", multipartType+"; boundary="+multipartBoundary)
}

// fileTypes maps file extensions to the media types that curl assigns to uploaded files. Package mime is not used,
// because its table depends on the machine.
var fileTypes = map[string]string{
	".gif": "image/gif", ".jpg": "image/jpeg", ".jpeg": "image/jpeg", ".png": "image/png", ".svg": "image/svg+xml",
	".txt": "text/plain", ".htm": "text/html", ".html": "text/html", ".pdf": "application/pdf", ".xml": "application/xml",
}

var (
	// fieldContent matches a form value, quoted or not, followed by its attributes.
	fieldContent = regexp.MustCompile(`(?s)^([@<]?)(?:"((?:[^"\\]|\\.)*)"|(.*?))((?:;\s*(?:type|filename)=[^;]*(?:;\s*charset=[^;]*)?)*)$`)
	fieldDetail  = regexp.MustCompile(`;\s*(type|filename)=([^;]*)`)
)

// parseFormField parses the value of --form: name=text, name=@file to upload a file, or name=<file to send its contents
// as text.
func parseFormField(text string, verbatim bool, read fileReader) (f formField, err error) {
	var found bool
	if f.name, f.value, found = strings.Cut(text, "="); !found {
		return f, fmt.Errorf("invalid form field %q; want name=value", firstLine(text))
	}
	if verbatim {
		return f, nil
	}
	parts := fieldContent.FindStringSubmatch(f.value) // never nil: the pattern matches any text
	f.value = strings.NewReplacer(`\"`, `"`, `\\`, `\`).Replace(parts[2]) + parts[3]
	if parts[1] == "@" {
		f.file = filepath.Base(f.value)
	}
	for _, detail := range fieldDetail.FindAllStringSubmatch(parts[4], -1) {
		if detail[1] == "type" {
			f.kind = detail[2]
		} else {
			f.file = strings.Trim(detail[2], `"`)
		}
	}
	if parts[1] != "" {
		f.value, err = read(f.value)
	}
	return f, err
}

// parseDataURLEncode parses and encodes the value of --data-urlencode: text, name=text, @file or name@file.
// Placeholders such as $value are preserved.
func parseDataURLEncode(text string, read fileReader) (encoded string, err error) {
	name, value, found := strings.Cut(text, "=")
	if !found {
		if name, value, found = strings.Cut(text, "@"); !found {
			name, value = "", text
		} else if value, err = read(value); err != nil {
			return "", err
		}
	}
	value = escapedPlaceholder.ReplaceAllString(url.QueryEscape(value), "$$$1")
	if name == "" {
		return value, nil
	}
	return name + "=" + value, nil
}

var escapedPlaceholder = regexp.MustCompile(`%24([A-Za-z])`)
