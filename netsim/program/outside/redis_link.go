//go:build !js && !wasip1

package outside

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// redisLink speaks RESP 2 and 3.
type redisLink struct {
	link       *link
	database   *redisDatabase
	id         string
	open       []order // commands without a reply, the oldest first
	subscribed bool
	watches    bool
	queues     bool // between MULTI and EXEC
	changed    bool // a queued command writes
}

// order is a command that the server answers.
type order struct {
	words []string // the first one in upper case; none for a PING of this package
	until int64    // the simulated time at which it stops waiting; 0: never
}

// marker is in the reply to a PING of this package.
const marker = "netsim:sounding"

func among(list string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(list) {
		set[word] = true
	}
	return set
}

var (
	redisWrites = among(`SET SETNX SETEX PSETEX MSET GETSET GETDEL APPEND DEL UNLINK INCR INCRBY INCRBYFLOAT DECR DECRBY HSET HSETNX HMSET HDEL HINCRBY
		LPUSH RPUSH LPOP RPOP BLPOP BRPOP LMOVE BLMOVE RPOPLPUSH BRPOPLPUSH LREM LSET LTRIM SADD SREM SPOP ZADD ZREM ZINCRBY ZPOPMIN ZPOPMAX
		XADD XACK XDEL XREADGROUP PUBLISH RENAME EVAL EVALSHA FCALL`)
	// These reach beyond the database of the run.
	redisRefused = among(`ACL BGREWRITEAOF BGSAVE CLUSTER CONFIG COPY DEBUG FAILOVER MIGRATE MODULE MONITOR MOVE PSYNC REPLICAOF RESET SAVE SHUTDOWN
		SLAVEOF SWAPDB SYNC`)
	// Their last argument is how many seconds they wait.
	redisBlocking = among(`BLPOP BRPOP BLMOVE BRPOPLPUSH BZPOPMIN BZPOPMAX`)
)

func redisCommand(words []string) []byte {
	out := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(word), word)
	}
	return out
}

// valueLength is that of the first value; 0 while it is not whole.
func valueLength(data []byte) int {
	line, _, whole := bytes.Cut(data, []byte("\r\n"))
	if !whole {
		return 0
	}
	length := len(line) + 2
	count, err := strconv.Atoi(string(line[min(1, len(line)):]))
	if err != nil || count < 0 || count > 1<<29 {
		return length
	}
	switch line[0] {
	case '$', '=', '!':
		if length += count + 2; length > len(data) {
			return 0
		}
	case '%', '*', '~', '>':
		if line[0] == '%' {
			count *= 2
		}
		for range count {
			next := valueLength(data[length:])
			if next == 0 {
				return 0
			}
			length += next
		}
	}
	return length
}

// wordsOf are the texts in a whole array, or in a command that is one line.
func wordsOf(value []byte) (words []string) {
	if value[0] != '*' && value[0] != '>' {
		return strings.Fields(string(value))
	}
	_, rest, _ := bytes.Cut(value, []byte("\r\n"))
	for length := valueLength(rest); length > 0; length = valueLength(rest) {
		_, text, _ := bytes.Cut(rest[:length], []byte("\r\n"))
		words, rest = append(words, strings.TrimSuffix(string(text), "\r\n")), rest[length:]
	}
	return words
}

func (c *redisLink) send(context.Context) error {
	err := c.database.age()
	var out []byte
	l := c.link
	for length := valueLength(l.asked); length > 0; length = valueLength(l.asked) {
		if words := wordsOf(l.asked[:length]); len(words) > 0 {
			out = append(out, c.request(words)...)
		}
		l.asked = l.asked[length:]
	}
	l.write(out)
	return err
}

// request notes what the server owes for a command, and returns it as the server gets it.
func (c *redisLink) request(words []string) []byte {
	words[0] = strings.ToUpper(words[0])
	asked := order{words: slices.Clone(words)}
	at := func(option string) int {
		return slices.IndexFunc(words, func(word string) bool { return strings.EqualFold(word, option) })
	}
	waits := func(i int, unit time.Duration) { // the simulated clock ends the wait
		if length, err := strconv.ParseFloat(words[i], 64); err == nil && length > 0 {
			asked.until, words[i] = c.link.session.wall+int64(length*float64(unit)), "0"
		}
	}
	switch name := words[0]; {
	case name == "AUTH" || name == "SELECT":
		words = []string{"SELECT", strconv.Itoa(c.database.place.number)}
	case name == "HELLO":
		words = words[:min(2, len(words))]
	case name == "FLUSHALL":
		words[0] = "FLUSHDB"
	case redisRefused[name] && c.database.server.path == "", name == "CLIENT" && (at("KILL") == 1 || at("PAUSE") == 1 || at("REPLY") == 1):
		words = []string{"NOT-IN-A-SIMULATION", name}
	case name == "WATCH" || name == "UNWATCH":
		c.watches = name == "WATCH"
	case name == "EXEC" || name == "DISCARD":
		c.watches = false
	case redisBlocking[name]:
		waits(len(words)-1, time.Second)
	case strings.HasPrefix(name, "XREAD") && at("BLOCK") > 0 && at("BLOCK") < len(words)-1:
		waits(at("BLOCK")+1, time.Millisecond)
	case name == "EXPIREAT" && len(words) > 2:
		words[2] = c.really(words[2], time.Second)
	case name == "PEXPIREAT" && len(words) > 2:
		words[2] = c.really(words[2], time.Millisecond)
	case strings.HasSuffix(name, "SUBSCRIBE"): // it has any number of replies
		c.subscribed, c.open = true, append(c.open, order{})
		return append(redisCommand(words), redisCommand([]string{"PING", marker})...)
	}
	c.open = append(c.open, asked)
	return redisCommand(words)
}

// really is the real time for a simulated one.
func (c *redisLink) really(moment string, unit time.Duration) string {
	simulated, err := strconv.ParseInt(moment, 10, 64)
	if err != nil {
		return moment
	}
	return fmt.Sprint(simulated + (time.Now().UnixNano()-c.link.session.wall)/int64(unit))
}

func (c *redisLink) owes() bool { return len(c.open) > 0 }

var clientID = regexp.MustCompile(`\r\nid\r\n:\d+`)

func (c *redisLink) receive() {
	l := c.link
	for length := valueLength(l.heard); length > 0; length = valueLength(l.heard) {
		value := l.heard[:length]
		l.heard = l.heard[length:]
		switch {
		case len(c.open) == 0 || c.published(value):
		case c.open[0].words == nil:
			if bytes.Contains(value, []byte(marker)) {
				c.open = c.open[1:]
				continue
			}
		default:
			if c.open[0].words[0] == "HELLO" {
				value = clientID.ReplaceAll(value, fmt.Appendf(nil, "\r\nid\r\n:%d", l.number))
			}
			c.ran(c.open[0].words, value)
			c.open = c.open[1:]
		}
		l.answer(value)
	}
}

// published tells whether a value is a message of a channel, and no reply.
func (c *redisLink) published(value []byte) bool {
	if value[0] != '*' || !c.subscribed {
		return value[0] == '>'
	}
	words := wordsOf(value)
	return len(words) > 2 && strings.HasSuffix(words[0], "message")
}

// ran tells a command that has changed something.
func (c *redisLink) ran(words []string, reply []byte) {
	nothing := bytes.HasSuffix(reply[:min(5, len(reply))], []byte("-1\r\n")) || reply[0] == '_'
	switch name := words[0]; {
	case name == "CLIENT" || name == "HELLO": // clients try what later servers know
	case reply[0] == '-':
		c.link.tell("error: " + string(reply[1:]))
	case name == "MULTI":
		c.queues = true
	case name == "EXEC" || name == "DISCARD":
		if c.changed && name == "EXEC" && !nothing {
			c.link.tell("committed")
			c.link.reply.Committed = true
		}
		c.queues, c.changed = false, false
	case redisWrites[name] && !nothing:
		c.link.tell(strings.Join(words[:min(len(words), 8)], " "))
		c.changed, c.link.reply.Committed = c.queues, c.link.reply.Committed || !c.queues
	}
}

var blocked = regexp.MustCompile(`flags=\w*b`)

func (c *redisLink) waits(context.Context) (bool, error) {
	about, err := do(c.database.watch, "CLIENT", "LIST", "ID", c.id)
	if !blocked.MatchString(about) {
		return false, err
	}
	if until := c.open[0].until; c.link.left || until > 0 && until <= c.link.session.wall { // Redis notices at once that a client is gone
		_, err = do(c.database.watch, "CLIENT", "UNBLOCK", c.id, "TIMEOUT")
		return false, err
	}
	return true, nil
}

func (c *redisLink) sound() {
	if c.subscribed && !c.queues {
		c.open = append(c.open, order{})
		c.link.write(redisCommand([]string{"PING", marker}))
	}
}

func (c *redisLink) leave() { c.link.bid(redisCommand([]string{"QUIT"})) }
