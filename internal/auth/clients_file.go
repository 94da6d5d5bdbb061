package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Permission is a kind of request that the clients file can allow a client to make.
type Permission uint8

// These are the permissions that a request can require. Public marks requests that need none.
const (
	Public     Permission = iota
	Read                  // read and list keys; without a prefix, also take backups
	Write                 // write keys
	Administer            // change membership and shards
	Observe               // read status, metrics and membership
	ListNodes             // list the nodes; implicit for every authenticated client
	permissionCount
)

var permissionNames = [permissionCount]string{"", "read", "write", "administer", "observe", "list the nodes"}

func (p Permission) String() string { return permissionNames[p] }

// Anonymous is written in place of the secret hash in the clients file, to grant permissions to unauthenticated
// clients.
const Anonymous = "-"

// Clients is a parsed clients file: the known clients and their permissions.
type Clients struct {
	byHash    map[[hashIndexLen]byte]*Client
	dummy     *Client  // compared with unknown secrets, so that they take the same time
	anonymous *Client  // for clients without a secret; nil if no line allows them
	writers   []string // see Guard.Writers
}

// hashIndexLen is the number of leading bytes of a secret's hash by which clients are looked up. The lookup need not
// take constant time: an attacker cannot choose these bytes, and matching them reveals nothing about the secret.
const hashIndexLen = 8

// Client is a named client with its permissions.
type Client struct {
	Name   string
	hash   [sha256.Size]byte
	grants []permissionGrant
}

// permissionGrant holds the permissions from one line of the clients file.
type permissionGrant struct {
	permissions [permissionCount]bool
	prefixes    []string // key prefixes; empty means all keys
}

// ReadClients parses a clients file. Each line has a name, the hash of the client's secret (see HashSecret),
// comma-separated permissions, and optionally URL-escaped key prefixes to which they are limited. A client has the
// permissions of all of its lines. Lines that start with # are comments. A line ends with LF, CR LF or CR.
func ReadClients(text []byte) (*Clients, error) {
	return readClientLines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)))
}

// readClientLines parses a clients file in which only LF ends a line.
func readClientLines(text string) (*Clients, error) {
	c := &Clients{byHash: make(map[[hashIndexLen]byte]*Client), dummy: new(Client)}
	number := 0
	for line := range strings.Lines(text) {
		number++
		fields := strings.Fields(strings.TrimPrefix(line, "\ufeff"))
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if err := c.addLine(fields); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	return c, nil
}

func (c *Clients) addLine(fields []string) error {
	if len(fields) < 3 {
		return errors.New("expected a name, a secret hash and permissions; run \"kvnode client\" to generate a line for the clients file")
	}
	client, err := c.findOrAddClient(fields[0], fields[1])
	if err != nil {
		return err
	}
	var g permissionGrant
	for name := range strings.SplitSeq(fields[2], ",") {
		permission := slices.Index(permissionNames[1:ListNodes], name) + 1
		if permission == 0 {
			return fmt.Errorf("unknown permission %q (known: read, write, administer, observe)", name)
		}
		g.permissions[permission] = true
	}
	for _, prefix := range fields[3:] {
		key, err := url.PathUnescape(prefix)
		if err != nil {
			return fmt.Errorf("the prefix %q is not correctly URL-encoded: %w", prefix, err)
		}
		g.prefixes = append(g.prefixes, key)
	}
	if len(g.prefixes) > 0 && (g.permissions[Administer] || g.permissions[Observe]) {
		return errors.New("only read and write permissions can be limited to key prefixes; grant other permissions on a separate line")
	}
	client.grants = append(client.grants, g)
	if at, found := slices.BinarySearch(c.writers, client.Name); !found && g.permissions[Write] {
		c.writers = slices.Insert(c.writers, at, client.Name)
	}
	return nil
}

// findOrAddClient returns the client with the given name and hash, creating it if necessary.
func (c *Clients) findOrAddClient(name, hash string) (*Client, error) {
	if hash == Anonymous {
		if c.anonymous == nil {
			c.anonymous = &Client{Name: name}
		}
		return c.anonymous, nil
	}
	sum, err := base64.RawURLEncoding.DecodeString(hash)
	if err != nil || len(sum) != sha256.Size {
		return nil, errors.New("the field after the client's name is not a secret hash; run \"kvnode client\" to generate a line for the clients file")
	}
	index := [hashIndexLen]byte(sum)
	client := c.byHash[index]
	if client == nil {
		client = &Client{Name: name, hash: [sha256.Size]byte(sum)}
		c.byHash[index] = client
	}
	if client.Name != name || client.hash != [sha256.Size]byte(sum) {
		return nil, fmt.Errorf("the clients %.100q and %.100q have the same secret; each needs its own", client.Name, name)
	}
	return client, nil
}

// HashSecret returns the hash under which a secret appears in the clients file. It is neither salted nor slow, because
// secrets are random and cannot be guessed.
func HashSecret(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// Len returns the number of clients that have a secret.
func (c *Clients) Len() int { return len(c.byHash) }

// Authenticate returns the client with the given secret, or nil. It takes the same time for known and unknown secrets.
func (c *Clients) Authenticate(secret string) *Client {
	sum := sha256.Sum256([]byte(secret))
	client := c.byHash[[hashIndexLen]byte(sum[:hashIndexLen])]
	if client == nil {
		client = c.dummy
	}
	if subtle.ConstantTimeCompare(client.hash[:], sum[:]) != 1 {
		return nil
	}
	return client
}

// HasPermission reports whether the client has the permission for all keys with the given prefix. Only Read and Write
// depend on the prefix.
func (c *Client) HasPermission(permission Permission, prefix string) bool {
	if permission == ListNodes {
		return true
	}
	for i := range c.grants {
		g := &c.grants[i]
		if g.permissions[permission] && (len(g.prefixes) == 0 || slices.ContainsFunc(g.prefixes, func(p string) bool { return strings.HasPrefix(prefix, p) })) {
			return true
		}
	}
	return false
}

// readablePrefixes returns the prefixes of the client's own lines that allow reading.
func (c *Client) readablePrefixes() (prefixes []string) {
	for _, g := range c.grants {
		if g.permissions[Read] {
			prefixes = append(prefixes, g.prefixes...)
		}
	}
	return prefixes
}

// HasPermissionForSomeKeys reports whether the client has the permission for at least some keys.
func (c *Client) HasPermissionForSomeKeys(permission Permission) bool {
	return slices.ContainsFunc(c.grants, func(g permissionGrant) bool { return g.permissions[permission] })
}
