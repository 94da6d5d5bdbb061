package suite

import (
	"bufio"
	"bytes"
	"errors"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
)

func startWatchedEtcd(sys *systemUnderTest) (watchedCluster, error) {
	members, err := sys.startEtcd()
	if err != nil {
		return watchedCluster{}, err
	}
	return watchedCluster{
		write:    func(key string) error { return members[0].put(key, plainValue) },
		newWatch: sys.peers.WatchEtcd,
		address:  members[1].address,
		pid:      sys.processes[1].PID(),
	}, nil
}

func startWatchedSequitur(sys *systemUnderTest) (watchedCluster, error) {
	s, err := sys.startCluster(replicas, 1, true)
	if err != nil {
		return watchedCluster{}, err
	}
	writer, err := sys.connect(s.Addresses[0])
	if err != nil {
		return watchedCluster{}, err
	}
	writer.followsLeader = true
	write := func(key string) error {
		return writer.roundTripWithTimeout(rawRequest(http.MethodPut, keysPath+key+"?quorum=true", "", putBody))
	}
	if err := waitUntilNil(sys.ctx, func() error { return write("ready") }); err != nil {
		return watchedCluster{}, err
	}
	err = writer.moveToLeader()
	follower := slices.IndexFunc(s.Addresses, func(address string) bool { return address != writer.address })
	return watchedCluster{
		write:    write,
		newWatch: func(keys []string) KeyWatch { return &rawKeyWatch{keys: keys} },
		address:  s.Addresses[follower],
		pid:      s.Nodes[follower].PID(),
	}, err
}

// rawKeyWatch implements KeyWatch for Sequitur.
type rawKeyWatch struct {
	keys []string
	id   []byte // of the last event
}

func (w *rawKeyWatch) request() []byte {
	header := acceptEvents
	if w.id != nil {
		header += "Last-Event-ID: " + string(w.id) + "\r\n"
	}
	if len(w.keys) == 1 {
		return rawRequest(http.MethodGet, listingPath+"?key="+w.keys[0], header, "")
	}
	return rawRequest(http.MethodPost, "/key-value-store-watch", header, `{"keys":["`+strings.Join(w.keys, `","`)+`"]}`)
}

func (w *rawKeyWatch) Follow(conn net.Conn, started func(), changed func([]byte)) error {
	resumes := w.id != nil
	c := &rawClient{conn: conn, reader: bufio.NewReader(conn)}
	if err := c.roundTrip(w.request()); err != nil { // the header arrives with the first event
		return err
	}
	started()
	for lines := bufio.NewReader(httputil.NewChunkedReader(c.reader)); ; {
		line, err := lines.ReadBytes('\n')
		switch id, isID := bytes.CutPrefix(line, []byte("id: ")); {
		case err != nil:
			return err
		case isID:
			w.id = bytes.TrimSpace(id)
		case resumes && bytes.Contains(line, []byte(`"all":true`)):
			return errors.New("a watch has started over instead of resuming")
		case bytes.Contains(line, []byte(watchedPrefix)):
			changed(line)
		}
	}
}
