package door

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

// Right is what a client may do.
type Right uint8

// The rights. Free is what needs none.
const (
	Free       Right = iota
	Read             // keys and their values, listings; without a prefix also backups
	Write            // keys
	Administer       // who belongs to the store, and who has which keys
	Observe          // status, metrics, who belongs to the store
	Known            // what every client may do that is known, and no line has to say: learn where the nodes are
	rightsEnd
)

var rightNames = [rightsEnd]string{"", "read", "write", "administer", "observe", "learn the nodes"}

func (r Right) String() string { return rightNames[r] }

// Anybody stands in a list in place of a hash: the line is for clients without a secret.
const Anybody = "-"

// Clients is a list of those who may do something.
type Clients struct {
	byHash    map[[hashIndexLen]byte]*Client
	dummy     *Client // stands in for who is not known
	anonymous *Client // who has no secret; nil: no line says so
}

// hashIndexLen is how much of a hash leads to a client. Nobody can choose it: who finds an entry by it knows nothing of the secret.
const hashIndexLen = 8

// Client is one of them.
type Client struct {
	Name   string
	hash   [sha256.Size]byte
	grants []grant
}

// grant is a line of the list.
type grant struct {
	rights   [rightsEnd]bool
	prefixes []string // of keys; none: all keys
}

// ReadClients reads a list. Each line has a name, a hash of the client's secret as Hash makes it, rights with commas in between,
// and prefixes of keys as they stand in a URL, if it is not for all keys. Several lines of one client add up. A line
// that begins with # says nothing.
func ReadClients(text []byte) (*Clients, error) {
	c := &Clients{byHash: make(map[[hashIndexLen]byte]*Client), dummy: new(Client)}
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		fields := strings.Fields(strings.TrimPrefix(line, "\ufeff"))
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if err := c.add(fields); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	return c, nil
}

func (c *Clients) add(fields []string) error {
	if len(fields) < 3 {
		return errors.New("a name, the hash of a secret and rights are expected; kvnode client makes such a line")
	}
	client, err := c.client(fields[0], fields[1])
	if err != nil {
		return err
	}
	var g grant
	for name := range strings.SplitSeq(fields[2], ",") {
		right := slices.Index(rightNames[1:Known], name) + 1
		if right == 0 {
			return fmt.Errorf("%q is no right; there are read, write, administer and observe", name)
		}
		g.rights[right] = true
	}
	for _, prefix := range fields[3:] {
		key, err := url.PathUnescape(prefix)
		if err != nil {
			return fmt.Errorf("the prefix %q is not written as in a URL: %w", prefix, err)
		}
		g.prefixes = append(g.prefixes, key)
	}
	if len(g.prefixes) > 0 && (g.rights[Administer] || g.rights[Observe]) {
		return errors.New("only read and write can be limited to prefixes; give the other rights on a line of their own")
	}
	client.grants = append(client.grants, g)
	return nil
}

// client finds or makes the client of a line.
func (c *Clients) client(name, hash string) (*Client, error) {
	if hash == Anybody {
		if c.anonymous == nil {
			c.anonymous = &Client{Name: name}
		}
		return c.anonymous, nil
	}
	sum, err := base64.RawURLEncoding.DecodeString(hash)
	if err != nil || len(sum) != sha256.Size {
		return nil, errors.New("the second word is no hash of a secret; kvnode client makes such a line")
	}
	index := [hashIndexLen]byte(sum)
	client := c.byHash[index]
	if client == nil {
		client = &Client{Name: name, hash: [sha256.Size]byte(sum)}
		c.byHash[index] = client
	}
	if client.Name != name || client.hash != [sha256.Size]byte(sum) {
		return nil, fmt.Errorf("%.100q and %.100q have the same secret", client.Name, name)
	}
	return client, nil
}

// Hash is what a list says of a secret. It needs no salt and no slowness, because secrets are drawn: nobody guesses them.
func Hash(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// Len is the number of clients.
func (c *Clients) Len() int { return len(c.byHash) }

// Find returns who has a secret, nil for nobody. It takes the same time for whatever is sent.
func (c *Clients) Find(secret string) *Client {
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

// May tells whether a client may do something with the keys that begin so. Only Read and Write ask for keys.
func (c *Client) May(right Right, prefix string) bool {
	if right == Known {
		return true
	}
	for i := range c.grants {
		g := &c.grants[i]
		if g.rights[right] && (len(g.prefixes) == 0 || slices.ContainsFunc(g.prefixes, func(p string) bool { return strings.HasPrefix(prefix, p) })) {
			return true
		}
	}
	return false
}

// Has tells whether a client has a right for some keys at least.
func (c *Client) Has(right Right) bool {
	return slices.ContainsFunc(c.grants, func(g grant) bool { return g.rights[right] })
}
