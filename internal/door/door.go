package door

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// Door lets peers and clients in, or not. A nil one lets everybody in.
type Door struct {
	config Config
	logger *slog.Logger
	now    atomic.Pointer[state]

	read  *texts // what now was made of
	doubt string // what was wrong at the last look, "" for nothing
	said  string // what was last complained about

	reminds time.Time // when the end of the certificate is next spoken of

	watching sync.WaitGroup
	end      chan struct{}

	refused atomic.Uint64 // handshakes of peers
	audit   *auditFile    // nil: the log of the node gets it
}

// state is what the files say.
type state struct {
	peers   peers
	server  *server  // nil: no TLS for clients
	clients *Clients // nil: everybody may do everything

	replaced chan struct{} // closed when another state is in force
}

// lookTime is how often the files are looked at.
const lookTime = time.Second

// New reads the files of a config; a nil door comes of one that lets everybody in.
func New(config Config, logger *slog.Logger) (*Door, error) {
	if config.IsOpen() {
		return nil, nil
	}
	if err := config.check(); err != nil {
		return nil, err
	}
	d := &Door{config: config, logger: logger}
	text, err := config.read()
	if err != nil {
		return nil, err
	}
	s, err := d.make(text)
	if err != nil {
		return nil, err
	}
	if d.audit, err = openAudit(config.AuditFile); err != nil {
		return nil, err
	}
	d.read = text
	d.now.Store(s)
	return d, nil
}

// make makes a state of what was read.
func (d *Door) make(text *texts) (*state, error) {
	s := &state{replaced: make(chan struct{})}
	var err error
	if s.server, err = newServer(&d.config, text); err != nil {
		return nil, err
	}
	if s.peers, err = newPeers(&d.config, text, s.server); err != nil {
		return nil, err
	}
	if d.config.ClientsFile != "" {
		if s.clients, err = ReadClients(text.clients); err != nil {
			return nil, fmt.Errorf("%s: %w", d.config.ClientsFile, err)
		}
	}
	return s, nil
}

// Watch reads the files again when they change, until Close.
func (d *Door) Watch() {
	if d == nil || d.end != nil {
		return
	}
	d.end = make(chan struct{})
	d.watching.Go(func() {
		ticker := time.NewTicker(lookTime)
		defer ticker.Stop()
		for {
			d.remind(time.Now())
			select {
			case <-ticker.C:
				d.look()
			case <-d.end:
				return
			}
		}
	})
}

// Close ends Watch, and closes the audit log.
func (d *Door) Close() {
	if d == nil {
		return
	}
	if d.end != nil {
		close(d.end)
		d.watching.Wait()
		d.end = nil
	}
	if d.audit != nil {
		d.audit.close()
	}
}

// look takes what has changed. A certificate and its key may be written one after the other, and a file is empty for a moment
// while it is written: what is wrong is complained about when it is still so at the next look.
func (d *Door) look() {
	text, s, err := d.changed()
	switch {
	case err != nil:
		d.complain(err.Error())
		return
	case s != nil:
		d.read, d.reminds = text, time.Time{}
		close(d.now.Swap(s).replaced)
		s.say(&d.config, d.logger, "who gets in was read again", false)
	}
	d.doubt, d.said = "", ""
}

// changed reads the files. The state is nil if they say what they did.
func (d *Door) changed() (*texts, *state, error) {
	text, err := d.config.read()
	if err != nil || text.equal(d.read) {
		return nil, nil, err
	}
	s, err := d.make(text)
	return text, s, err
}

// complain says once that what was read before stays in force.
func (d *Door) complain(trouble string) {
	if trouble == d.doubt && trouble != d.said {
		d.said = trouble
		d.logger.Error("who gets in cannot be read again; what was read before stays in force", "error", trouble)
	}
	d.doubt = trouble
}

// Announce says at the start who gets in. What is open to others than this machine is a warning.
func (d *Door) Announce(logger *slog.Logger, local bool) {
	if d == nil {
		new(state).say(new(Config), logger, "the store is open to whoever reaches the port, for peers and for clients; kvnode doors makes what closes it", local)
		return
	}
	d.now.Load().say(&d.config, logger, "who gets in", local)
}

// say logs who gets in.
func (s *state) say(config *Config, logger *slog.Logger, message string, local bool) {
	if s.clients != nil && s.peers.open && config.Secret == "" && config.SecretFile == "" {
		logger.Error("clients need a secret, and peers do not: whoever speaks as a peer reads and changes all keys; give the nodes a cluster-secret")
	}
	level := slog.LevelInfo
	if open := len(s.peers.proofs) == 0 || s.peers.open || s.server == nil || config.PlainToo || s.clients == nil; open && !local {
		level = slog.LevelWarn
	}
	logger.Log(context.Background(), level, message, "peers", s.peers.String(), "clients", s.describeClients(config))
}

func (s *state) describeClients(c *Config) string {
	text := "all, in the clear"
	switch {
	case s.server != nil && c.PlainToo:
		text = "all, with TLS or in the clear"
	case s.server != nil:
		text = "all, with TLS"
	}
	if s.clients != nil {
		text = fmt.Sprintf("%d of the list%s", s.clients.Len(), text[len("all"):])
	}
	return text
}
