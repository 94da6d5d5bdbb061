package needs

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A SettingsFile is a configuration, .env or key file, which may hold secrets.
type SettingsFile struct {
	Path     string
	Private  bool // a real .env file, not an example
	Settings []Setting
	Text     string // without comments; empty for a .env file
}

var (
	anyDotenv   = regexp.MustCompile(`^\.env|\.env$`)
	keyFile     = regexp.MustCompile(`\.(pem|key)$`)
	commentLine = regexp.MustCompile(`(?m)^[ \t]*[#;].*$`)
)

// SettingsFiles reads the .env, compose, configuration and key files of the module at root, whether or not the program
// is known to use them. It also reads the named files, and such files in the named directories. It skips paths that
// cannot be read as text.
func SettingsFiles(root string, named ...string) (files []SettingsFile) {
	const maxFiles, maxBytes = 200, 1 << 18
	var paths []string
	for _, p := range slices.Concat(named, []string{root}) {
		if p = filepath.ToSlash(p); isFile(p) {
			paths = append(paths, p)
		} else if pathExists(p) {
			paths = append(paths, slices.DeleteFunc(listFiles(p), func(found string) bool { return !mayHoldSettings(strings.TrimPrefix(found, p+"/")) })...)
		}
	}
	for _, p := range paths {
		if len(files) == maxFiles || slices.ContainsFunc(files, func(f SettingsFile) bool { return f.Path == p }) {
			continue
		}
		if text, err := readText(p); err == nil && len(text) <= maxBytes {
			files = append(files, parseSettingsFile(p, text))
		}
	}
	return files
}

// IsPrivateDotenv reports whether p is the path of a real .env file, which may hold the user's secrets, rather than of
// an example file.
func IsPrivateDotenv(p string) bool {
	base := strings.ToLower(path.Base(p))
	return anyDotenv.MatchString(base) && !dotenvExample.MatchString(base)
}

func isDotenv(base string) bool {
	return anyDotenv.MatchString(base) || dotenvExample.MatchString(base)
}

// mayHoldSettings reports whether the path of a file suggests that it contains settings or a key.
func mayHoldSettings(p string) bool {
	const secretWords = "SECRET SECRETS CREDENTIALS PASSWORD"
	base, w := strings.ToLower(path.Base(p)), splitSettingName(p)
	switch {
	case isDotenv(base), composeName.MatchString(base), keyFile.MatchString(base):
		return true
	case w.hasAnyOf("SWAGGER OPENAPI PACKAGE LOCALES I18N"):
		return false
	case configPath.MatchString(exampleAffix.ReplaceAllString(base, "")):
		return w.hasAnyOf(configWords + " " + secretWords)
	}
	return w.hasAnyOf(secretWords) && (path.Ext(base) == "" || path.Ext(base) == ".txt")
}

func parseSettingsFile(p, text string) SettingsFile {
	f := SettingsFile{Path: p}
	if base := strings.ToLower(path.Base(p)); isDotenv(base) {
		f.Private, f.Settings = IsPrivateDotenv(p), parseDotenv(text, p)
		for i := range f.Settings {
			f.Settings[i].Value = strings.ReplaceAll(f.Settings[i].Value, literalDollar, "$")
		}
		return f
	}
	f.Text = commentLine.ReplaceAllString(text, "")
	if words := strings.Fields(text); len(words) == 1 && !strings.ContainsAny(words[0], `{["`) { // the whole file is one key
		f.Settings = append(f.Settings, Setting{baseWithoutExt(p), words[0], p})
	}
	editConfig(text, func(name, value string) string {
		f.Settings = append(f.Settings, Setting{name, value, p})
		return value
	})
	return f
}
