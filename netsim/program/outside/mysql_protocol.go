//go:build !js && !wasip1

package outside

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// mysqlProxy proxies one connection that uses the MySQL 4.1 protocol. It hides the capability flags of later protocol
// versions, so every result set ends with an EOF packet.
type mysqlProxy struct {
	transactionTracer
	database    *mysqlDatabase
	thread      uint32
	loggedIn    bool
	clock       int64                      // the timestamp last set on the connection, in seconds
	prepared    map[uint32]*mysqlStatement // prepared statements, by ID
	pending     []mysqlCommand             // commands without a complete response, oldest first
	pendingEOFs int                        // EOF packets still expected in the current response
	columns     []mysqlColumn              // of the current result
	result      resultSummary
	continues   bool // the next packet continues the previous one
}

// mysqlCommand is a command that was sent to the MySQL server and awaits its response.
type mysqlCommand struct {
	kind       byte
	sql        string
	parameters []string
}

// These are the command codes of the MySQL protocol. The last three are not part of the protocol: they stand for the
// two steps of the handshake, and for queries that the proxy sends itself.
const (
	comQuit, comInitDB, comQuery                       = 0x01, 0x02, 0x03
	comChangeUser                                      = 0x11
	comPrepare, comExecute, comLongData, comClose      = 0x16, 0x17, 0x18, 0x19
	comFetch, comReset                                 = 0x1c, 0x1f
	greeting, login, internalQuery                byte = 0xf0, 0xf1, 0xf2
)

// Capability flags.
const (
	withDatabase, protocol41, withPlugin, withLongAuth = 1 << 3, 1 << 9, 1 << 19, 1 << 21
	// hiddenCapabilities are the flags that the proxy hides from both sides: compression, local files, TLS, connection
	// attributes, session tracking, results without EOF, and all later flags.
	hiddenCapabilities = 1<<5 | 1<<7 | 1<<11 | 1<<20 | 0x1ff<<23
)

// These are the header bytes of MySQL response packets, and the server status flags that the packets carry.
const (
	packetOK, packetEOF, packetError       = 0x00, 0xfe, 0xff
	inTransaction, moreResults, withCursor = 0x01, 0x08, 0x40
)

const maxPacketSize = 1<<24 - 1

var le = binary.LittleEndian

// cutMySQLPacket splits the first packet off data. complete is false if data holds only a part of it.
func cutMySQLPacket(data []byte) (number byte, body, rest []byte, complete bool) {
	if len(data) < 4 || len(data) < 4+int(le.Uint32(data)&maxPacketSize) {
		return 0, nil, data, false
	}
	end := 4 + le.Uint32(data)&maxPacketSize
	return data[3], data[4:end], data[end:], true
}

func encodeMySQLPacket(number byte, body []byte) []byte {
	return append(le.AppendUint32(nil, uint32(number)<<24|uint32(len(body))), body...)
}

func (c *mysqlProxy) forwardToServer(context.Context) error {
	for l := c.link; ; {
		number, body, rest, complete := cutMySQLPacket(l.fromClient)
		if !complete {
			return nil
		}
		l.fromClient = rest
		switch {
		case !c.loggedIn:
			c.loggedIn, body = true, c.rewriteLogin(body)
			c.pending = append(c.pending, mysqlCommand{kind: login})
		case number == 0 && len(body) > 0:
			body = c.rewriteRequest(bytes.ReplaceAll(body, []byte(visibleDatabaseName), []byte(c.database.name)))
		}
		l.writeToServer(encodeMySQLPacket(number, body))
	}
}

// rewriteLogin rewrites the client's handshake response so that it logs in as the run's user.
func (c *mysqlProxy) rewriteLogin(body []byte) []byte {
	const fixed = 32
	if len(body) <= fixed || le.Uint32(body)&protocol41 == 0 {
		return nil // the server rejects this; an older form of login could name another user
	}
	capabilities := le.Uint32(body)
	_, rest, _ := bytes.Cut(body[fixed:], []byte{0})
	if len(rest) > 0 && capabilities&withDatabase != 0 && 1+int(rest[0]) < len(rest) { // the auth response precedes the database name
		alias, _, _ := bytes.Cut(rest[1+int(rest[0]):], []byte{0})
		c.database.setDatabaseAlias(string(alias))
	}
	own := append(le.AppendUint32(nil, capabilities&^(hiddenCapabilities|withLongAuth)|withDatabase|withPlugin), body[4:9]...)
	own = append(own, make([]byte, fixed-len(own))...)
	return fmt.Appendf(own, "%s\x00\x00%[1]s\x00mysql_native_password\x00", c.database.name)
}

// rewriteRequest records a command as pending if it has a response, and returns the body to send to the server.
func (c *mysqlProxy) rewriteRequest(body []byte) []byte {
	cmd := mysqlCommand{kind: body[0]}
	switch cmd.kind {
	case comQuit, comLongData, comClose:
		return body
	case comChangeUser: // the connection keeps the account of the run
		cmd.kind, body = comReset, []byte{comReset}
		fallthrough
	case comReset:
		c.clock = 0
	case comInitDB:
		c.database.setDatabaseAlias(string(body[1:]))
		body = append([]byte{comInitDB}, c.database.name...)
	case comQuery, comPrepare:
		if cmd.sql = string(body[1:]); len(body) < maxPacketSize/2 {
			body = append([]byte{cmd.kind}, c.database.rewriteSQL(cmd.sql)...)
		}
	case comExecute:
		r := mysqlReader(body[1:])
		if s := c.prepared[uint32(r.integer(4))]; s != nil {
			if cmd.sql = s.sql; c.link.session.recording {
				cmd.parameters = s.decodeParameters(body)
			}
		}
	}
	if cmd.sql != "" {
		c.setClock()
	}
	c.pending = append(c.pending, cmd)
	return body
}

// setClock makes NOW() return the simulated time, to the second, and seeds RAND() from the run's seed.
func (c *mysqlProxy) setClock() {
	second := c.link.session.wall / 1e9
	if second == c.clock {
		return
	}
	sql := fmt.Sprint("set timestamp = ", second)
	if c.clock == 0 {
		sql += fmt.Sprintf(", rand_seed1 = %d, rand_seed2 = %d", c.link.randomSeed(), c.link.randomSeed()/3)
	}
	c.clock, c.pending = second, append(c.pending, mysqlCommand{kind: internalQuery})
	c.link.writeToServer(encodeMySQLPacket(0, append([]byte{comQuery}, sql...)))
}

func (c *mysqlProxy) hasPending() bool { return len(c.pending) > 0 }

func (c *mysqlProxy) forwardToClient() {
	for l := c.link; ; {
		number, body, rest, complete := cutMySQLPacket(l.fromServer)
		if !complete {
			return
		}
		l.fromServer = rest
		continued := c.continues
		c.continues = len(body) == maxPacketSize
		if !continued && len(c.pending) > 0 && len(body) > 0 {
			switch c.pending[0].kind {
			case internalQuery:
				c.pending = c.pending[1:]
				continue
			case greeting:
				c.rewriteGreeting(body)
			case login:
				if body[0] != packetOK && body[0] != packetError { // more authentication steps for the empty password
					if body[0] == packetEOF {
						l.writeToServer(encodeMySQLPacket(number+1, nil))
					}
					continue
				}
				number, c.pending = 2, c.pending[1:]
			default:
				c.handleResponsePacket(body)
			}
		}
		l.queueForClient(encodeMySQLPacket(number, bytes.ReplaceAll(body, []byte(c.database.name), []byte(visibleDatabaseName))))
	}
}

// rewriteGreeting removes the nondeterministic fields and the hidden capabilities from the server's handshake packet.
func (c *mysqlProxy) rewriteGreeting(body []byte) {
	c.pending = c.pending[1:]
	_, rest, _ := bytes.Cut(body, []byte{0}) // after the version
	if body[0] == packetError || len(rest) < 43 {
		return
	}
	c.thread = le.Uint32(rest)
	le.PutUint32(rest, uint32(c.link.number))
	copy(rest[4:12], "sequitur") // the salt is in two parts
	copy(rest[31:43], "simulatedrun")
	le.PutUint16(rest[13:], le.Uint16(rest[13:])&^(hiddenCapabilities&0xffff))
	le.PutUint16(rest[18:], le.Uint16(rest[18:])&^(hiddenCapabilities>>16))
	clear(rest[21:31]) // MariaDB's extended capabilities
}

// handleResponsePacket processes one packet of a response, and completes the pending command at its last packet.
func (c *mysqlProxy) handleResponsePacket(body []byte) {
	cmd := &c.pending[0]
	if cmd.kind == comFetch {
		c.pendingEOFs = 1
	}
	switch {
	case body[0] == packetError:
		const head, deadlock = 9, 1213
		message := string(body[min(head, len(body)):])
		c.recordError(message)
		c.result.finish(c.link, program.Statement{Text: cmd.sql, Parameters: cmd.parameters, Result: message, Failed: true})
		if len(body) > 2 && le.Uint16(body[1:]) == deadlock {
			c.recordRollback()
		}
		c.pendingEOFs, c.pending = 0, c.pending[1:]
	case c.pendingEOFs > 0:
		if body[0] != packetEOF || len(body) != 5 {
			c.observeResultPacket(cmd.kind, body)
			return
		}
		status := le.Uint16(body[3:])
		if c.pendingEOFs--; cmd.kind == comPrepare && c.pendingEOFs == 0 {
			c.pending = c.pending[1:]
		} else if cmd.kind != comPrepare && (c.pendingEOFs == 0 || status&withCursor != 0) {
			c.finishStatement(status, "no rows", writeStatement.MatchString(cmd.sql))
		}
	case cmd.kind == comPrepare && len(body) >= 9:
		c.prepared[le.Uint32(body[1:])] = &mysqlStatement{sql: cmd.sql, parameters: int(le.Uint16(body[7:]))}
		if c.pendingEOFs = int(min(1, le.Uint16(body[5:])) + min(1, le.Uint16(body[7:]))); c.pendingEOFs == 0 { // columns, parameters
			c.pending = c.pending[1:]
		}
	case body[0] == packetOK:
		r := mysqlReader(body[1:])
		affected, result := r.length(), ""
		if r.length(); writeStatement.MatchString(cmd.sql) { // skips the last insert ID
			result = fmt.Sprint("rows affected: ", affected)
		}
		c.finishStatement(uint16(r.integer(2)), result, affected > 0)
	case cmd.kind == comQuery || cmd.kind == comExecute:
		c.columns, c.pendingEOFs = nil, 2 // after the columns, and after the rows
	default:
		c.pending = c.pending[1:]
	}
}

// observeResultPacket decodes a column definition or a row for ServerOutput.Statements.
func (c *mysqlProxy) observeResultPacket(command byte, body []byte) {
	switch {
	case !c.link.session.recording || command == comPrepare:
	case c.pendingEOFs == 2:
		c.columns = append(c.columns, decodeMySQLColumn(body))
	default:
		c.result.addRow(c.link, func() []string { return decodeMySQLRow(body, c.columns, command != comQuery) })
	}
}

// finishStatement records the end of a statement.
func (c *mysqlProxy) finishStatement(status uint16, result string, changed bool) {
	c.result.finish(c.link, program.Statement{Text: c.pending[0].sql, Parameters: c.pending[0].parameters, Result: result, Changed: changed})
	c.recordStatement(c.pending[0].sql)
	if c.pendingEOFs, c.pending[0].sql = 0, ""; status&inTransaction == 0 {
		c.recordNoOpenTransaction()
	}
	if status&moreResults == 0 {
		c.pending = c.pending[1:]
	}
}

func (c *mysqlProxy) isBlocked(ctx context.Context) (bool, error) {
	return c.database.isBlocked(ctx, c.thread)
}

func (c *mysqlProxy) pollNotifications() {}

// disconnect resets the MySQL session, and then sends the quit command. Without the reset, the server would close the
// connection before it has rolled back the open transaction.
func (c *mysqlProxy) disconnect() {
	c.link.sendAndAwaitClose(append(encodeMySQLPacket(0, []byte{comReset}), encodeMySQLPacket(0, []byte{comQuit})...))
}
