package project

import (
	"regexp"
)

// ConfigWords lists the words that mark the path of a configuration file.
const ConfigWords = "CONFIG CONFIGS CONF CFG SETTINGS SETTING APP APPLICATION LOCAL DEV DEVELOPMENT ETC ENV SERVER"

// Patterns for the path of a configuration file, and for the part of a base name that marks an example.
var (
	ConfigPath   = regexp.MustCompile(`^[\w./-]*\w\.(ya?ml|json|toml|ini|conf|cfg)$`)
	ExampleAffix = regexp.MustCompile(`[._-](example|sample|template|tmpl|tpl|dist|default)\b|^(example|sample|template|default)[._-]`)
)

// Patterns for the lines of YAML, JSON, TOML and INI files. KeyLine captures the indentation, the key and the value.
var (
	SectionHeader = regexp.MustCompile(`^\s*\[+([\w. -]+)\]+\s*$`)
	KeyLine       = regexp.MustCompile(`^(\s*(?:- )?)"?([\w.-]+)"?\s*[:=][ \t]*("(?:[^"\\]|\\.)*"|'[^']*'|(?:[^\s#](?:.*?\S)??)?)\s*,?\s*(?:\s#.*)?$`)
)

// ComposeName matches the base name of a Docker Compose file.
var ComposeName = regexp.MustCompile(`^(docker-)?compose([._-][\w.-]+)?\.ya?ml$`)
