//go:build !js && !wasip1

package outside

import (
	"bytes"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// redisCommandTable describes the commands of a server by their lower-case names, such as "get" and "xgroup|create".
type redisCommandTable map[string]redisCommandInfo

type redisCommandInfo struct {
	ignoresACL bool // every user may run it
	keys       []redisKeySpec
}

// redisKeySpec describes which arguments of a Redis command are keys. It is a key specification from the reply to
// COMMAND.
type redisKeySpec struct {
	start   int    // the index of the first word, or of the first candidate for keyword
	keyword string // if set, the words begin after it

	counted     bool // a word holds the number of keys
	countAt     int  // its distance from the first word
	first, last int  // the distance of the first and the last key; a negative last counts from the end
	step        int
	share       int // if above 1, only 1/share of the remaining words are keys
}

func readCommandTable(c net.Conn) (redisCommandTable, error) {
	reply, err := queryRedis(c, "COMMAND")
	if err != nil {
		return nil, fmt.Errorf("listing the commands of the Redis server: %w", err)
	}
	table := redisCommandTable{}
	table.add(reply.items)
	return table, nil
}

func (t redisCommandTable) add(commands []respValue) {
	const name, flags, keySpecs, subcommands = 0, 2, 8, 9
	for _, c := range commands {
		info := redisCommandInfo{ignoresACL: slices.ContainsFunc(c.item(flags).items, func(flag respValue) bool { return flag.text == "no_auth" })}
		for _, spec := range c.item(keySpecs).items {
			begin, find := spec.field("begin_search").field("spec"), spec.field("find_keys").field("spec")
			k := redisKeySpec{
				start: max(begin.field("index").asInt(), begin.field("startfrom").asInt()), keyword: begin.field("keyword").text,
				counted: spec.field("find_keys").field("type").text == "keynum", countAt: find.field("keynumidx").asInt(),
				first: find.field("firstkey").asInt(), last: find.field("lastkey").asInt(),
				step: find.field("keystep").asInt(), share: find.field("limit").asInt(),
			}
			if k.start > 0 && k.step > 0 { // other keys get no prefix, so the ACL rejects them
				info.keys = append(info.keys, k)
			}
		}
		t[strings.ToLower(c.item(name).text)] = info
		t.add(c.item(subcommands).items)
	}
}

// keyIndexes returns the indexes of the arguments that are keys, given the words of a Redis command.
func (k redisKeySpec) keyIndexes(words []string) (indexes []int) {
	begin := min(k.start, len(words))
	if k.keyword != "" {
		i := slices.IndexFunc(words[begin:], func(word string) bool { return strings.EqualFold(word, k.keyword) })
		if i < 0 {
			return nil
		}
		begin += i + 1
	}
	last := begin + k.last
	switch {
	case k.counted && begin+k.countAt < len(words):
		count, _ := strconv.Atoi(words[begin+k.countAt]) // the server rejects anything else
		last = begin + k.first + (min(count, len(words))-1)*k.step
	case k.last < 0:
		last = begin + (len(words)-begin)/max(1, k.share) + k.last
	}
	for i := begin + k.first; i <= last && i < len(words); i += k.step {
		indexes = append(indexes, i)
	}
	return indexes
}

// addKeyPrefix returns the Redis command with the account's prefix added to its keys and channels. If it misses a key,
// the server's ACL rejects the command, so other data stays safe. The exception is RESET, which ignores the ACL and
// would switch to the default user: this function must reject it.
func (a *redisAccount) addKeyPrefix(words []string, admin net.Conn) []string {
	name, prefix := strings.ToLower(words[0]), a.keyPrefix()
	info, known := a.server.commands[name]
	if !known || info.ignoresACL && name != "hello" && name != "quit" { // rewriteRequest has removed the credentials from HELLO
		return commandRejectedAsUnknown(words[0])
	}
	if len(words) > 1 {
		if subcommand, ok := a.server.commands[name+"|"+strings.ToLower(words[1])]; ok {
			info = subcommand
		}
	}
	keys := info.keys
	switch name {
	case "flushdb", "flushall":
		return []string{"EVAL", "for _, key in ipairs(redis.call('KEYS', ARGV[1])) do redis.call('DEL', key) end return " + luaOK, "0", prefix + "*"}
	case "dbsize":
		return evalExpressionCommand("#redis.call('KEYS', ARGV[1])", prefix+"*")
	case "scan": // the last MATCH counts
		words = slices.Insert(words, min(2, len(words)), "MATCH", "*")
		keys = []redisKeySpec{{start: 3, step: 1}, {start: 4, keyword: "MATCH", step: 1}}
	case "keys", "publish":
		keys = []redisKeySpec{{start: 1, step: 1}}
	case "sort":
		keys = []redisKeySpec{{start: 1, step: 1}, {start: 2, keyword: "STORE", step: 1}}
	case "psubscribe":
		for _, pattern := range words[1:] { // the ACL compares patterns literally
			_, _ = runRedisCommand(admin, "ACL", "SETUSER", a.name, "&"+prefix+pattern) // after an error, the subscription is rejected
		}
		fallthrough
	case "subscribe", "unsubscribe", "punsubscribe":
		keys = []redisKeySpec{{start: 1, last: -1, step: 1}}
	}
	prefixed := slices.Clone(words)
	for _, spec := range keys {
		for _, i := range spec.keyIndexes(words) {
			prefixed[i] = prefix + words[i]
		}
	}
	return prefixed
}

// removeKeyPrefix removes the account's key prefix from a complete reply, and replaces the account's random name with
// visibleDatabaseName.
func (a *redisAccount) removeKeyPrefix(reply []byte) []byte {
	if !bytes.Contains(reply, []byte(a.name)) {
		return reply
	}
	replacer := strings.NewReplacer(a.keyPrefix(), "", a.name, visibleDatabaseName)
	var walk func(v *respValue)
	walk = func(v *respValue) {
		v.text = replacer.Replace(v.text)
		for i := range v.items {
			walk(&v.items[i])
		}
	}
	v, _ := decodeRESP(reply)
	walk(&v)
	return v.encode(nil)
}
