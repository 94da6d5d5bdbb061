package auth

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// A Guard authenticates and authorizes peers and clients. A nil *Guard allows all access.
type Guard struct {
	config  Config
	logger  *slog.Logger
	current atomic.Pointer[loadedConfig]

	loaded    *fileContents // contents from which current was built
	checked   *loadedConfig // the last configuration that logMistakes has seen
	lastErr   string        // error of the last reload, or ""
	loggedErr string        // last reload error that was logged

	nextExpiryWarning time.Time // earliest time of the next expiry warning

	// The findings of logMistakes and logReloadError, for other goroutines.
	isRejected, cannotReload atomic.Bool

	watching sync.WaitGroup
	stop     chan struct{}

	refused atomic.Uint64 // failed peer handshakes
	audit   *auditFile    // nil means the node's log
}

// loadedConfig is the configuration parsed from one version of the certificate, secret and clients files.
type loadedConfig struct {
	peers   peerAuth
	server  *serverTLS // nil if clients have no TLS
	clients *Clients   // nil if all clients may do everything

	clientsErr error // why CR does not end the lines of the clients file, or nil

	replaced chan struct{} // closed when a reload replaces this configuration
}

// reloadInterval is how often the certificate, secret and clients files are checked for changes.
const reloadInterval = time.Second

// New returns a Guard for config, and loads the files that config names. It returns a nil *Guard if config enables no
// security feature.
func New(config Config, logger *slog.Logger) (*Guard, error) {
	if config.IsDisabled() {
		return nil, nil
	}
	if err := config.validate(); err != nil {
		return nil, err
	}
	g := &Guard{config: config, logger: logger}
	files, err := config.readFiles()
	if err != nil {
		return nil, err
	}
	s, err := g.parseFiles(files)
	if err != nil {
		return nil, err
	}
	if g.audit, err = openAuditFile(config.AuditFile); err != nil {
		return nil, err
	}
	g.loaded = files
	g.current.Store(s)
	return g, nil
}

// parseFiles parses the contents of the certificate, secret and clients files.
func (g *Guard) parseFiles(files *fileContents) (*loadedConfig, error) {
	s := &loadedConfig{replaced: make(chan struct{})}
	var err error
	if s.server, err = newServerTLS(&g.config, files); err != nil {
		return nil, err
	}
	if s.peers, err = newPeerAuth(&g.config, files, s.server); err != nil {
		return nil, err
	}
	if g.config.ClientsFile != "" {
		s.clients, err = ReadClients(files.clients)
		if err != nil && (g.loaded == nil || bytes.Equal(files.clients, g.loaded.clients)) {
			// Up to release 0.5.0, CR was white space. A file with which such a node started must not stop this one.
			if s.clients, _ = readClientLines(string(files.clients)); s.clients != nil {
				s.clientsErr, err = err, nil
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", g.config.ClientsFile, err)
		}
	}
	return s, nil
}

// StartReloading starts a goroutine that reloads the files when they change, until Close.
func (g *Guard) StartReloading() {
	if g == nil || g.stop != nil {
		return
	}
	g.logMistakes(time.Now())
	g.stop = make(chan struct{})
	g.watching.Go(func() {
		ticker := time.NewTicker(reloadInterval)
		defer ticker.Stop()
		for {
			g.logCertificateExpiry(time.Now())
			select {
			case <-ticker.C:
				g.reload()
			case <-g.stop:
				return
			}
		}
	})
}

// Close stops watching the files and closes the audit log.
func (g *Guard) Close() {
	if g == nil {
		return
	}
	if g.stop != nil {
		close(g.stop)
		g.watching.Wait()
		g.stop = nil
	}
	if g.audit != nil {
		g.audit.close()
	}
}

// reload loads the certificate, secret and clients files again if they have changed. An error or a mistake is
// logged only if the next reload finds it too, because a certificate and its key may be written one after the other, and
// a file is briefly empty while it is rewritten.
func (g *Guard) reload() {
	files, s, err := g.loadIfChanged()
	switch {
	case err != nil:
		g.logReloadError(err.Error())
		return
	case s != nil:
		g.loaded, g.nextExpiryWarning = files, time.Time{}
		close(g.current.Swap(s).replaced)
		s.log(&g.config, g.logger, "security configuration reloaded", false)
	default:
		g.logMistakes(time.Now())
	}
	g.lastErr, g.loggedErr = "", ""
	g.cannotReload.Store(false)
}

// loadIfChanged reads the configuration files and parses them. It returns a nil *loadedConfig if they have not changed.
func (g *Guard) loadIfChanged() (*fileContents, *loadedConfig, error) {
	files, err := g.config.readFiles()
	if err != nil || files.equal(g.loaded) {
		return nil, nil, err
	}
	s, err := g.parseFiles(files)
	return files, s, err
}

// logReloadError logs an error once, when it has occurred in two consecutive reloads.
func (g *Guard) logReloadError(message string) {
	if message == g.lastErr && message != g.loggedErr {
		g.loggedErr = message
		g.cannotReload.Store(true)
		g.logger.Error("cannot reload the security configuration; keeping the previous one", "error", message)
	}
	g.lastErr = message
}

// LogConfig logs the security configuration at startup. It logs a warning if TLS or authentication is partly
// off, unless local is set, which means that only this host can reach the node.
func (g *Guard) LogConfig(logger *slog.Logger, local bool) {
	if g == nil {
		logger.Info("TLS and authentication are off, so the node serves only its own machine or container network, and those of --open-to")
		return
	}
	g.current.Load().log(&g.config, logger, "security configuration", local)
}

// log writes a log line that describes how peers and clients are authenticated under this configuration.
func (s *loadedConfig) log(config *Config, logger *slog.Logger, message string, local bool) {
	if s.clients != nil && s.peers.open && config.Secret == "" && config.SecretFile == "" {
		logger.Error("clients are authenticated but peers are not, so anyone can read and write all keys through the peer protocol; give the nodes a cluster-secret")
	}
	level := slog.LevelInfo
	if open := len(s.peers.credentials) == 0 || s.peers.open || s.server == nil || config.PlainToo || s.clients == nil; open && !local {
		level = slog.LevelWarn
	}
	logger.Log(context.Background(), level, message, "peers", s.peers.String(), "clients", s.describeClients(config))
}

func (s *loadedConfig) describeClients(c *Config) string {
	transport := "without TLS"
	switch {
	case s.server != nil && c.PlainToo:
		transport = "with optional TLS"
	case s.server != nil:
		transport = "with TLS"
	}
	if s.clients == nil {
		return "not authenticated, " + transport
	}
	return fmt.Sprintf("authenticated (%d known), %s", s.clients.Len(), transport)
}
