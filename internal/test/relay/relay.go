// Package relay is a network with faults for servers that run in other processes.
package relay

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"time"
)

// Shape describes the links between sites. The zero value is a link without delay or limit.
type Shape struct {
	RoundTrip time.Duration
	Rate      float64 // bytes per second in each direction; 0 means unlimited
	Regions   int     // if positive, site i is in region i%Regions, and links within a region have no delay
}

// linkBuffer is how much traffic a link queues. The rest waits in the senders' sockets.
const linkBuffer = 30 * time.Millisecond

// Network places servers at sites, and relays the connections between them on the loopback interface. All
// connections between two sites share one link. It adds no packet loss, and TCP's congestion window plays no part.
type Network struct {
	ctx context.Context // canceling it ends all connections

	mu        sync.Mutex
	shape     Shape
	sites     map[string]int           // by the address of a relay, or the name of a client
	busyUntil map[[2]int]time.Time     // by the sites of sender and receiver
	blocked   map[[2]int]chan struct{} // by the sites that open and accept a connection; closed by Unblock
	connected context.Context          // done while the sites are cut off from each other
	cut       context.CancelFunc
	refused   []byte
}

// New returns a network without faults, which ends with ctx.
func New(ctx context.Context) *Network {
	n := &Network{ctx: ctx, sites: map[string]int{}, busyUntil: map[[2]int]time.Time{}, blocked: map[[2]int]chan struct{}{}}
	n.Connect(Shape{})
	return n
}

// Connect gives all links a shape, and repairs them if they are cut.
func (n *Network) Connect(shape Shape) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.shape = shape
	if n.connected == nil || n.connected.Err() != nil {
		n.connected, n.cut = context.WithCancel(n.ctx)
	}
}

// Disconnect closes all connections between different sites, including new ones, until Connect is called.
func (n *Network) Disconnect() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut()
}

// Block acts like a firewall that drops the packets of all connections that one site opens to another. Neither end gets
// an error, and connections in the opposite direction keep working.
func (n *Network) Block(from, to int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if link := [2]int{from, to}; n.blocked[link] == nil {
		n.blocked[link] = make(chan struct{})
	}
}

// Unblock ends all blocks. Connections that were open before a block deliver their data late, as TCP's retransmissions
// would. Those that were opened during it are closed without delivering anything.
func (n *Network) Unblock() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, ended := range n.blocked {
		close(ended)
	}
	clear(n.blocked)
}

// Refuse acts like a proxy that rejects some requests: it closes each connection between sites that carries text.
func (n *Network) Refuse(text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.refused = []byte(text)
}

func (n *Network) refuses(data []byte) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.refused) > 0 && bytes.Contains(data, n.refused)
}

// waitWhileBlocked waits until the connections from one site to another are not blocked, and reports whether they were.
func (n *Network) waitWhileBlocked(from, to int) bool {
	n.mu.Lock()
	ended := n.blocked[[2]int{from, to}]
	n.mu.Unlock()
	if ended == nil {
		return false
	}
	select {
	case <-ended:
	case <-n.ctx.Done():
	}
	return true
}

// blockableConn is either end of a connection that the site from has opened to the site to.
type blockableConn struct {
	net.Conn
	network  *Network
	from, to int
}

func (c blockableConn) Write(data []byte) (int, error) {
	c.network.waitWhileBlocked(c.from, c.to)
	if c.network.refuses(data) {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(data)
}

// AddClient places the clients at a site whose requests have a header that ends with name.
func (n *Network) AddClient(name string, site int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sites[name] = site
}

// AddServer starts a relay to the server at address. It returns the relay's address, which the server must advertise to
// its peers.
func (n *Network) AddServer(address string, site int) (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	context.AfterFunc(n.ctx, func() { listener.Close() })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sites[listener.Addr().String()] = site
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go n.relay(conn, address)
		}
	}()
	return listener.Addr().String(), nil
}

// route returns the sites of a connection to the relay at receiver, and a context that is done when the connection must
// end. Both Sequitur and etcd name the sender's address in the first request header. Without one, it counts as local.
func (n *Network) route(header []byte, receiver string) (from, to int, alive context.Context) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if end := bytes.Index(header, []byte("\r\n\r\n")); end >= 0 {
		header = header[:end+len("\r\n")]
	}
	to = n.sites[receiver]
	for address, site := range n.sites {
		if site != to && bytes.Contains(header, []byte(address+"\r\n")) {
			return site, to, n.connected
		}
	}
	return to, to, n.ctx
}

func (n *Network) relay(client net.Conn, address string) {
	defer client.Close()
	defer context.AfterFunc(n.ctx, func() { client.Close() })()
	header := make([]byte, 4<<10)
	size, err := client.Read(header)
	if err != nil {
		return
	}
	from, to, alive := n.route(header[:size], client.LocalAddr().String())
	if n.waitWhileBlocked(from, to) {
		return
	}
	server, err := new(net.Dialer).DialContext(alive, "tcp", address)
	if err != nil {
		return
	}
	hangUp := func() { client.Close(); server.Close() }
	defer hangUp()
	defer context.AfterFunc(alive, hangUp)()
	toClient := client
	toServer := server
	if from != to {
		toClient = blockableConn{client, n, from, to}
		toServer = blockableConn{server, n, from, to}
	}
	go func() {
		defer hangUp()
		n.carry(toClient, server, to, from)
		n.waitWhileBlocked(from, to)
	}()
	n.carry(toServer, io.MultiReader(bytes.NewReader(header[:size]), client), from, to)
	n.waitWhileBlocked(from, to) // a block also hides that the other end has closed the connection
}

// carry copies one direction of a connection, until reading ends and everything is delivered.
func (n *Network) carry(w io.WriteCloser, r io.Reader, from, to int) {
	if from == to {
		_, _ = io.Copy(w, r) // the servers notice a broken connection
		return
	}
	type packet struct {
		arrival time.Time
		data    []byte
	}
	inFlight := make(chan packet, 1<<13)
	go func() {
		defer close(inFlight)
		for buf := make([]byte, 64<<10); ; {
			size, err := r.Read(buf)
			if err != nil {
				return
			}
			sent, arrival := n.reserve(from, to, size)
			inFlight <- packet{arrival, bytes.Clone(buf[:size])}
			time.Sleep(time.Until(sent) - linkBuffer)
		}
	}()
	for p := range inFlight {
		time.Sleep(time.Until(p.arrival))
		if _, err := w.Write(p.data); err != nil {
			w.Close() // the opposite direction then hangs up
		}
	}
}

// reserve queues size bytes for a link, and returns when the last of them is sent and when it arrives.
func (n *Network) reserve(from, to, size int) (sent, arrival time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	link := [2]int{from, to}
	sent = time.Now()
	if n.busyUntil[link].After(sent) {
		sent = n.busyUntil[link]
	}
	if n.shape.Rate > 0 {
		sent = sent.Add(time.Duration(float64(size) / n.shape.Rate * float64(time.Second)))
	}
	n.busyUntil[link] = sent
	if regions := n.shape.Regions; regions > 0 && from%regions == to%regions {
		return sent, sent
	}
	return sent, sent.Add(n.shape.RoundTrip / 2)
}
