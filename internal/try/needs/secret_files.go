package needs

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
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
		if p = filepath.ToSlash(p); project.IsFile(p) {
			paths = append(paths, p)
		} else if project.Exists(p) {
			paths = append(paths, slices.DeleteFunc(project.ListFiles(p), func(found string) bool { return !mayHoldSettings(strings.TrimPrefix(found, p+"/")) })...)
		}
	}
	for _, p := range paths {
		if len(files) == maxFiles || slices.ContainsFunc(files, func(f SettingsFile) bool { return f.Path == p }) {
			continue
		}
		if text, err := project.ReadText(p); err == nil && len(text) <= maxBytes {
			files = append(files, parseSettingsFile(p, text))
		}
	}
	return files
}

// IsPrivateDotenv reports whether p is the path of a real .env file, which may hold the user's secrets, rather than of
// an example file.
func IsPrivateDotenv(p string) bool {
	base := strings.ToLower(path.Base(p))
	return anyDotenv.MatchString(base) && !project.DotenvExample.MatchString(base)
}

func isDotenv(base string) bool {
	return anyDotenv.MatchString(base) || project.DotenvExample.MatchString(base)
}

// mayHoldSettings reports whether the path of a file suggests that it contains settings or a key.
func mayHoldSettings(p string) bool {
	const secretWords = "SECRET SECRETS CREDENTIALS PASSWORD"
	base, w := strings.ToLower(path.Base(p)), project.Words(p)
	switch {
	case isDotenv(base), project.ComposeName.MatchString(base), keyFile.MatchString(base):
		return true
	case w.HasAnyOf("SWAGGER OPENAPI PACKAGE LOCALES I18N"):
		return false
	case project.ConfigPath.MatchString(project.ExampleAffix.ReplaceAllString(base, "")):
		return w.HasAnyOf(project.ConfigWords + " " + secretWords)
	}
	return w.HasAnyOf(secretWords) && (path.Ext(base) == "" || path.Ext(base) == ".txt")
}

func parseSettingsFile(p, text string) SettingsFile {
	f := SettingsFile{Path: p}
	if base := strings.ToLower(path.Base(p)); isDotenv(base) {
		f.Private, f.Settings = IsPrivateDotenv(p), exportSettings(project.ParseDotenv(text, p))
		for i := range f.Settings {
			f.Settings[i].Value = strings.ReplaceAll(f.Settings[i].Value, project.LiteralDollar, "$")
		}
		return f
	}
	f.Text = commentLine.ReplaceAllString(text, "")
	if words := strings.Fields(text); len(words) == 1 && !strings.ContainsAny(words[0], `{["`) { // the whole file is one key
		f.Settings = append(f.Settings, Setting{project.BaseWithoutExt(p), words[0], p})
	}
	editConfig(text, func(name, value string) string {
		f.Settings = append(f.Settings, Setting{name, value, p})
		return value
	})
	return f
}
