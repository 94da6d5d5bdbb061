//go:build !js && !wasip1

package outside

import (
	"crypto/sha1"
	"encoding/hex"
	"slices"
	"strings"
)

// luaScriptCache holds the Lua scripts of a run by their SHA-1. It replaces the server's cache, which a run must
// neither flush nor depend on, and it lets redisClock change the source of a script that is called by its hash.
type luaScriptCache map[string]string

const luaOK = "redis.status_reply('OK')"

// evalExpressionCommand returns an EVAL command whose reply is the value of a Lua expression. The proxy uses it to make
// the server send a chosen reply, which then has the right position in a pipeline or a transaction.
func evalExpressionCommand(expression string, arguments ...string) []string {
	return append([]string{"EVAL", "return " + expression, "0"}, arguments...)
}

// prependLua inserts one line of Lua before the code of a script without changing its line numbers.
func prependLua(code, script string) string {
	if shebang, rest, _ := strings.Cut(script, "\n"); strings.HasPrefix(script, "#!") {
		return shebang + "\n" + code + " " + rest
	}
	return code + " " + script
}

func (s luaScriptCache) add(script string) (hash string) {
	sum := sha1.Sum([]byte(script))
	hash = hex.EncodeToString(sum[:])
	s[hash] = script
	return hash
}

// inlineCachedScripts rewrites a command that would use the server's script cache, such as EVALSHA, into one that
// carries the script's source or produces the expected reply.
func (s luaScriptCache) inlineCachedScripts(words []string) []string {
	if len(words) < 2 {
		return words
	}
	switch words[0] {
	case "EVAL", "EVAL_RO":
		s.add(words[1])
	case "EVALSHA", "EVALSHA_RO":
		script, ok := s[strings.ToLower(words[1])]
		if !ok {
			return evalExpressionCommand("redis.error_reply('NOSCRIPT No matching script. Please use EVAL.')")
		}
		return slices.Concat([]string{strings.Replace(words[0], "SHA", "", 1), script}, words[2:])
	case "SCRIPT":
		switch subcommand := strings.ToUpper(words[1]); {
		case subcommand == "LOAD" && len(words) == 3: // the server compiles the script but does not run it
			return []string{"EVAL", prependLua("do return ARGV[1] end", words[2]), "0", s.add(words[2])}
		case subcommand == "EXISTS" && len(words) > 2:
			found := make([]string, len(words)-2)
			for i, hash := range words[2:] {
				found[i] = "0"
				if _, ok := s[strings.ToLower(hash)]; ok {
					found[i] = "1"
				}
			}
			return evalExpressionCommand("cjson.decode(ARGV[1])", "["+strings.Join(found, ",")+"]")
		case subcommand == "FLUSH":
			clear(s)
			return evalExpressionCommand(luaOK)
		}
	}
	return words
}
