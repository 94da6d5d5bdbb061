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

// commandTable describes the commands of a server by their lower-case names, such as "get" and "xgroup|create".
type commandTable map[string]commandInfo

type commandInfo struct {
	ignoresACL bool // every user may run it
	keys       []keySpec
}

// keySpec locates keys among the words of a command. It is a key specification from the reply to COMMAND.
type keySpec struct {
	start   int    // the index of the first word, or of the first candidate for keyword
	keyword string // if set, the words begin after it

	counted     bool // a word holds the number of keys
	countAt     int  // its distance from the first word
	first, last int  // the distance of the first and the last key; a negative last counts from the end
	step        int
	share       int // if above 1, only 1/share of the remaining words are keys
}

func readCommands(c net.Conn) (commandTable, error) {
	reply, err := query(c, "COMMAND")
	if err != nil {
		return nil, fmt.Errorf("listing the commands of the server: %w", err)
	}
	table := commandTable{}
	table.add(reply.items)
	return table, nil
}

func (t commandTable) add(commands []resp) {
	const name, flags, keySpecs, subcommands = 0, 2, 8, 9
	for _, c := range commands {
		info := commandInfo{ignoresACL: slices.ContainsFunc(c.at(flags).items, func(flag resp) bool { return flag.text == "no_auth" })}
		for _, spec := range c.at(keySpecs).items {
			begin, find := spec.field("begin_search").field("spec"), spec.field("find_keys").field("spec")
			k := keySpec{
				start: max(begin.field("index").number(), begin.field("startfrom").number()), keyword: begin.field("keyword").text,
				counted: spec.field("find_keys").field("type").text == "keynum", countAt: find.field("keynumidx").number(),
				first: find.field("firstkey").number(), last: find.field("lastkey").number(),
				step: find.field("keystep").number(), share: find.field("limit").number(),
			}
			if k.start > 0 && k.step > 0 { // other keys get no prefix, so the ACL rejects them
				info.keys = append(info.keys, k)
			}
		}
		t[strings.ToLower(c.at(name).text)] = info
		t.add(c.at(subcommands).items)
	}
}

// positions returns the indexes of the keys in words.
func (k keySpec) positions(words []string) (indexes []int) {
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

// confine returns the command with the account's prefix on its keys and channels. A name that it misses is rejected by
// the ACL. Safety depends on it in one case only: RESET, which ignores the ACL, would switch to the default user.
func (a *redisAccount) confine(words []string, admin net.Conn) []string {
	name, prefix := strings.ToLower(words[0]), a.prefix()
	info, known := a.server.commands[name]
	if !known || info.ignoresACL && name != "hello" && name != "quit" { // the link has removed the credentials from HELLO
		return unsupported(words[0])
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
		return replyWith("#redis.call('KEYS', ARGV[1])", prefix+"*")
	case "scan": // the last MATCH counts
		words = slices.Insert(words, min(2, len(words)), "MATCH", "*")
		keys = []keySpec{{start: 3, step: 1}, {start: 4, keyword: "MATCH", step: 1}}
	case "keys", "publish":
		keys = []keySpec{{start: 1, step: 1}}
	case "sort":
		keys = []keySpec{{start: 1, step: 1}, {start: 2, keyword: "STORE", step: 1}}
	case "psubscribe":
		for _, pattern := range words[1:] { // the ACL compares patterns literally
			_, _ = do(admin, "ACL", "SETUSER", a.name, "&"+prefix+pattern) // after an error, the subscription is rejected
		}
		fallthrough
	case "subscribe", "unsubscribe", "punsubscribe":
		keys = []keySpec{{start: 1, last: -1, step: 1}}
	}
	prefixed := slices.Clone(words)
	for _, spec := range keys {
		for _, i := range spec.positions(words) {
			prefixed[i] = prefix + words[i]
		}
	}
	return prefixed
}

// hide removes the account's prefix from a complete reply, and replaces its random name.
func (a *redisAccount) hide(reply []byte) []byte {
	if !bytes.Contains(reply, []byte(a.name)) {
		return reply
	}
	replacer := strings.NewReplacer(a.prefix(), "", a.name, visibleName)
	var walk func(v *resp)
	walk = func(v *resp) {
		v.text = replacer.Replace(v.text)
		for i := range v.items {
			walk(&v.items[i])
		}
	}
	v, _ := decode(reply)
	walk(&v)
	return v.encode(nil)
}
