//go:build !js && !wasip1

package outside

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// redisClock maps simulated time to real time, in which the Redis server stores the expiry deadlines of keys. Each
// stored deadline is the simulated deadline plus the offset between the two clocks. When the clocks drift apart,
// updateKeyExpiryTimes updates the offset and all deadlines.
type redisClock struct {
	simulated int64     // at the last change of the offset, in nanoseconds; 0 before the first command
	real      time.Time // at the same moment
}

// offset returns real time minus simulated time, in milliseconds.
func (c redisClock) offset() int64 { return c.real.UnixMilli() - c.simulated/1e6 }

// shiftDeadlinesScript adds ARGV[2] milliseconds to the deadlines of the keys that match ARGV[1] and of their hash
// fields. PEXPIRETIME needs Redis 7.0, and hash fields expire from 7.4.
const shiftDeadlinesScript = `
local function moved(time) return string.format('%.0f', time + ARGV[2]) end
local fieldsExpire = true
for _, key in ipairs(redis.call('KEYS', ARGV[1])) do
	if fieldsExpire and redis.call('TYPE', key).ok == 'hash' then
		for _, field in ipairs(redis.call('HKEYS', key)) do
			local at = redis.pcall('HPEXPIRETIME', key, 'FIELDS', 1, field)
			if at.err then fieldsExpire = false break end
			if at[1] > 0 then redis.pcall('HPEXPIREAT', key, moved(at[1]), 'FIELDS', 1, field) end
		end
	end
	local left = redis.call('PTTL', key)
	if left >= 0 and left < 2^52 then
		local at = redis.pcall('PEXPIRETIME', key)
		if type(at) == 'number' then redis.call('PEXPIREAT', key, moved(at)) else redis.call('PEXPIRE', key, moved(left)) end
	end
end`

// updateKeyExpiryTimes makes keys expire by the simulated clock. Once either clock has advanced by 100 ms, it moves all
// expiry deadlines of the run by the drift between real and simulated time.
func (d *redisDatabase) updateKeyExpiryTimes() (err error) {
	const step = 100 * time.Millisecond
	before, now := d.clock, redisClock{d.session.wall, time.Now()}
	if before.simulated > 0 {
		due := now.simulated-before.simulated >= int64(step) || now.real.Sub(before.real) >= step
		if !due || slices.ContainsFunc(d.session.links, blocksKeyExpiryUpdate) {
			return nil
		}
		_, err = runRedisCommand(d.control, "EVAL", shiftDeadlinesScript, "0", d.keyPrefix()+"*", fmt.Sprint(now.offset()-before.offset()))
	}
	d.clock = now
	return err
}

// blocksKeyExpiryUpdate reports whether the state of a connection forbids moving the expiry deadlines now. WATCH would
// treat the move as a write, and a command that is queued or in flight was translated with the current clock offset.
func blocksKeyExpiryUpdate(l *link) bool {
	c := l.wireProtocol.(*redisProxy)
	return l.conn != nil && (c.watches || c.inMulti || c.hasPending() && !l.blocked)
}

// simulatedTimePrelude is Lua code that is prepended to a script. It shadows the script's redis object with one that
// converts absolute times between the simulated and the real clock. It consumes the last two arguments of the script:
// the clock offset in milliseconds, and the simulated time in microseconds. Commands in seconds become their
// millisecond variants, because the offset is not a whole number of seconds.
var simulatedTimePrelude = strings.Join(strings.Fields(`
local redis = (function(real, now, offset)
	local function text(n) return string.format('%.0f', n) end
	local function shift(args, i, unit)
		local n = tonumber(args[i] or '')
		if not n or n <= 0 or n % 1 ~= 0 or n * unit > 2^52 then return false end
		args[i] = text(math.max(1, n * unit + offset))
		return true
	end
	local function run(call, ...)
		local args = {...}
		local name = string.upper(tostring(args[1]))
		local hash, milli, suffix = string.match(name, '^(H?)(P?)EXPIRE(%u+)$')
		local unit = milli == 'P' and 1 or 1000
		if name == 'TIME' and #args == 1 then
			return {text(math.floor(now / 1e6)), text(now % 1e6)}
		elseif suffix == 'AT' then
			if shift(args, 3, unit) then args[1] = hash .. 'PEXPIREAT' end
		elseif suffix == 'TIME' then
			local function back(at)
				if at < 0 or at > 2^52 then return at < 0 and at or math.floor(at / unit) end
				return hash == 'H' and math.ceil((at - offset) / unit) or math.floor((at - offset) / unit + 0.5)
			end
			local reply = call(hash .. 'PEXPIRETIME', select(2, ...))
			if type(reply) == 'number' then return back(reply) end
			for i, at in ipairs(reply) do reply[i] = back(at) end
			return reply
		else
			local first = {SET = 4, GETEX = 3, HGETEX = 3, HSETEX = 3, RESTORE = 5, MSETEX = 3}
			if name == 'MSETEX' then first.MSETEX = 3 + 2 * (tonumber(args[2] or '') or 0) end
			if not first[name] then return call(...) end
			for i = first[name], #args do
				local option = string.upper(tostring(args[i]))
				if option == 'FIELDS' then break end
				if option == 'ABSTTL' then shift(args, 3, 1) break end
				if option == 'PXAT' then shift(args, i + 1, 1) end
				if option == 'EXAT' and shift(args, i + 1, 1000) then args[i] = 'PXAT' end
			end
		end
		return call(unpack(args))
	end
	return setmetatable({
		call = function(...) return run(real.call, ...) end,
		pcall = function(...) return run(real.pcall, ...) end,
	}, {__index = real})
end)(redis, tonumber(table.remove(ARGV)), tonumber(table.remove(ARGV)));`), " ")

var (
	timeCommand  = regexp.MustCompile(`^(?:H?P?EXPIRE(?:AT|TIME)|TIME)$`)
	takesOption  = wordSet(`SET GETEX HGETEX HSETEX MSETEX RESTORE`)
	timeOption   = regexp.MustCompile(`(?i)^(?:[EP]XAT|ABSTTL)$`)
	mentionsTime = regexp.MustCompile(`(?i)\b(?:H?P?EXPIRE(?:AT|TIME)|TIME|[EP]XAT|ABSTTL)\b`)
)

// translateTimes rewrites a command so that the absolute times in it and in its reply follow the simulated clock, whose
// current time is wall. It wraps such a command in a Lua script, so that one implementation serves both commands and
// scripts.
func (c redisClock) translateTimes(words []string, wall int64) []string {
	switch name := words[0]; {
	case timeCommand.MatchString(name), takesOption[name] && slices.ContainsFunc(words, timeOption.MatchString):
		words = evalExpressionCommand("redis.pcall(unpack(ARGV))", words...)
	case (name == "EVAL" || name == "EVAL_RO") && len(words) > 2 && slices.ContainsFunc(words, mentionsTime.MatchString):
	default:
		return words
	}
	return slices.Concat([]string{words[0], prependLua(simulatedTimePrelude, words[1])}, words[2:], []string{fmt.Sprint(c.offset()), fmt.Sprint(wall / 1e3)})
}
