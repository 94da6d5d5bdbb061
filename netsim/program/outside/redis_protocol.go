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

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// redisProxy proxies RESP 2 and 3.
type redisProxy struct {
	link       *link
	database   *redisDatabase
	id         string
	pending    []pendingCommand // commands without a reply, oldest first
	subscribed bool
	watches    bool
	inMulti    bool // MULTI was sent, and EXEC was not
	queues     bool // the server has confirmed MULTI, and not yet EXEC
	changed    bool // a queued command writes
}

// pendingCommand is a command to which the server has yet to reply.
type pendingCommand struct {
	words []string // the first is in upper case; nil for a PING from this package
	until int64    // the simulated time at which a blocking command times out; 0 for never
}

// internalPingPayload is the argument of the PINGs that the proxy sends itself. It distinguishes their replies from
// those for the program.
const internalPingPayload = "netsim:sounding"

func wordSet(list string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(list) {
		set[word] = true
	}
	return set
}

var (
	redisWrites = wordSet(`SET SETNX SETEX PSETEX MSET GETSET GETDEL APPEND DEL UNLINK INCR INCRBY INCRBYFLOAT DECR DECRBY HSET HSETNX HMSET HDEL HINCRBY
		LPUSH RPUSH LPOP RPOP BLPOP BRPOP LMOVE BLMOVE RPOPLPUSH BRPOPLPUSH LREM LSET LTRIM SADD SREM SPOP ZADD ZREM ZINCRBY ZPOPMIN ZPOPMAX
		XADD XACK XDEL XREADGROUP PUBLISH RENAME EVAL EVALSHA FCALL MSETNX SETBIT SETRANGE BITOP HINCRBYFLOAT PFADD PFMERGE GEOADD
		LINSERT LPUSHX RPUSHX LMPOP BLMPOP SMOVE SDIFFSTORE SINTERSTORE SUNIONSTORE ZMPOP BZMPOP BZPOPMIN BZPOPMAX ZREMRANGEBYLEX
		ZREMRANGEBYRANK ZREMRANGEBYSCORE ZDIFFSTORE ZINTERSTORE ZUNIONSTORE ZRANGESTORE XTRIM RENAMENX COPY`)
	redisHousekeeping = wordSet(`AUTH CLIENT HELLO PING SELECT`)
	// The last argument of these commands is a timeout in seconds.
	redisBlocking = wordSet(`BLPOP BRPOP BLMOVE BRPOPLPUSH BZPOPMIN BZPOPMAX`)
)

func (c *redisProxy) forwardToServer(context.Context) error {
	err := c.database.updateKeyExpiryTimes()
	var out []byte
	l := c.link
	for length := respValueLength(l.fromClient); length > 0; length = respValueLength(l.fromClient) {
		if words := parseCommandWords(l.fromClient[:length]); len(words) > 0 {
			out = append(out, c.rewriteRequest(words)...)
		}
		l.fromClient = l.fromClient[length:]
	}
	l.writeToServer(out)
	return err
}

// rewriteRequest records a command as pending, and returns the bytes to send to the server.
func (c *redisProxy) rewriteRequest(words []string) []byte {
	words[0] = strings.ToUpper(words[0])
	cmd := pendingCommand{words: slices.Clone(words)}
	at := func(option string) int {
		return slices.IndexFunc(words, func(word string) bool { return strings.EqualFold(word, option) })
	}
	simulateTimeout := func(i int, unit time.Duration) { // the timeout follows the simulated clock
		if length, err := strconv.ParseFloat(words[i], 64); err == nil && length > 0 {
			cmd.until, words[i] = c.link.session.wall+int64(length*float64(unit)), "0"
		}
	}
	switch name := words[0]; {
	case name == "AUTH" || name == "SELECT": // the connection keeps its user and its database
		words = evalExpressionCommand(luaOK)
	case name == "HELLO":
		words = words[:min(2, len(words))]
	case name == "CLIENT" && (at("KILL") == 1 || at("PAUSE") == 1 || at("REPLY") == 1): // replies would never arrive
		words = commandRejectedAsUnknown(name)
	case name == "MULTI":
		c.inMulti = true
	case name == "WATCH" || name == "UNWATCH":
		c.watches = name == "WATCH"
	case name == "EXEC" || name == "DISCARD":
		c.watches, c.inMulti = false, false
	case redisBlocking[name]:
		simulateTimeout(len(words)-1, time.Second)
	case strings.HasPrefix(name, "XREAD") && at("BLOCK") > 0 && at("BLOCK") < len(words)-1:
		simulateTimeout(at("BLOCK")+1, time.Millisecond)
	}
	d := c.database
	words = d.scripts.inlineCachedScripts(words)
	if d.account != nil {
		words = d.account.addKeyPrefix(words, d.control)
	}
	out := encodeRedisCommand(d.clock.translateTimes(words, d.session.wall))
	if strings.HasSuffix(words[0], "SUBSCRIBE") { // the number of replies varies, so a PING marks their end
		c.subscribed, c.pending = true, append(c.pending, pendingCommand{})
		return append(out, encodeRedisCommand([]string{"PING", internalPingPayload})...)
	}
	c.pending = append(c.pending, cmd)
	return out
}

// commandRejectedAsUnknown returns a command that the server rejects as unknown.
func commandRejectedAsUnknown(name string) []string { return []string{"NOT-IN-A-SIMULATION", name} }

func (c *redisProxy) hasPending() bool { return len(c.pending) > 0 }

var clientID = regexp.MustCompile(`\r\nid\r\n:\d+`)

func (c *redisProxy) forwardToClient() {
	l := c.link
	for length := respValueLength(l.fromServer); length > 0; length = respValueLength(l.fromServer) {
		value := l.fromServer[:length]
		l.fromServer = l.fromServer[length:]
		if account := c.database.account; account != nil {
			value = account.removeKeyPrefix(value)
		}
		switch {
		case len(c.pending) == 0 || c.isPushMessage(value):
		case c.pending[0].words == nil:
			if bytes.Contains(value, []byte(internalPingPayload)) {
				c.pending = c.pending[1:]
				continue
			}
		default:
			if c.pending[0].words[0] == "HELLO" {
				value = clientID.ReplaceAll(value, fmt.Appendf(nil, "\r\nid\r\n:%d", l.number))
			}
			if account := c.database.account; account != nil {
				account.server.recordScriptUseAndACLDenials(c.pending[0].words, value)
			}
			c.traceCommand(c.pending[0].words, value)
			c.pending = c.pending[1:]
		}
		l.queueForClient(value)
	}
}

// isPushMessage reports whether value is a pushed message, such as one from a channel, rather than a reply.
func (c *redisProxy) isPushMessage(value []byte) bool {
	if value[0] != '*' || !c.subscribed {
		return value[0] == '>'
	}
	words := parseCommandWords(value)
	return len(words) > 2 && strings.HasSuffix(words[0], "message")
}

// traceCommand adds a completed command to the trace if it changed data or failed.
func (c *redisProxy) traceCommand(words []string, reply []byte) {
	isNull := bytes.HasSuffix(reply[:min(5, len(reply))], []byte("-1\r\n")) || reply[0] == '_'
	if l := c.link; l.session.recording && !redisHousekeeping[words[0]] {
		value, _ := decodeRESP(reply)
		l.reply.Statements = append(l.reply.Statements, program.Statement{
			Text: strings.Join(words, " "), Result: value.String(), Failed: reply[0] == '-', Changed: redisWrites[words[0]] && !isNull && reply[0] != '-',
		})
	}
	switch name := words[0]; {
	case name == "CLIENT" || name == "HELLO": // clients probe for features of newer servers
	case reply[0] == '-':
		c.link.addTraceEntry("error: " + string(reply[1:]))
	case name == "MULTI":
		c.queues = true
	case name == "EXEC" || name == "DISCARD":
		if c.changed && name == "EXEC" && !isNull {
			c.link.addTraceEntry("committed")
			c.link.reply.Committed = true
		}
		c.queues, c.changed = false, false
	case redisWrites[name] && !isNull:
		c.link.addTraceEntry(strings.Join(words[:min(len(words), 8)], " "))
		c.changed, c.link.reply.Committed = c.queues, c.link.reply.Committed || !c.queues
	}
}

var blockedClientFlag = regexp.MustCompile(`flags=\w*b`)

func (c *redisProxy) isBlocked(context.Context) (bool, error) {
	about, err := runRedisCommand(c.database.control, "CLIENT", "LIST", "ID", c.id)
	if !blockedClientFlag.MatchString(about) {
		return false, err
	}
	if until := c.pending[0].until; c.link.clientClosed || until > 0 && until <= c.link.session.wall { // Redis notices at once that a client is gone
		_, err = runRedisCommand(c.database.control, "CLIENT", "UNBLOCK", c.id, "TIMEOUT")
		return false, err
	}
	return true, nil
}

func (c *redisProxy) pollNotifications() {
	if c.subscribed && !c.queues {
		c.pending = append(c.pending, pendingCommand{})
		c.link.writeToServer(encodeRedisCommand([]string{"PING", internalPingPayload}))
	}
}

func (c *redisProxy) disconnect() { c.link.sendAndAwaitClose(encodeRedisCommand([]string{"QUIT"})) }
