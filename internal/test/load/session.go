package load

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// A Sender sends a request to a node of its choice. header alternates names and values.
type Sender func(method, path, body string, header ...string) (api.Response, error)

// Rotate returns a sender for one session, which starts at urls[first]. In the course of time, each pair of requests
// goes to every pair of nodes.
func Rotate(c api.Client, urls []string, first int) Sender {
	sent := 0
	return func(method, path, body string, header ...string) (api.Response, error) {
		pair := sent / 2
		node := first + pair
		if sent%2 == 1 {
			node += 1 + pair/len(urls)
		}
		sent++
		return c.Send(urls[node%len(urls)], method, path, body, header...)
	}
}

// A Session sends plain requests, each with the token of the previous response. It is not safe for concurrent use.
type Session struct {
	Send          Sender
	RetryUnknowns bool // a node may be killed, so repeat the writes whose outcome is unknown

	token string
}

// WriteAndRead writes n to a key that only this session writes, and checks that a read returns it. The write must have
// one of the given statuses.
func (s *Session) WriteAndRead(key string, n int, statuses ...int) error {
	if _, err := s.request(http.MethodPut, key, fmt.Sprintf(`{"value":%d}`, n), statuses...); err != nil {
		return err
	}
	response, err := s.Read(key)
	if err == nil && response.Members["value"] != float64(n) {
		return fmt.Errorf("GET %q returned %v, but the session has written %d", key, response, n)
	}
	return err
}

// Read reads a key that must exist.
func (s *Session) Read(key string) (api.Response, error) {
	return s.request(http.MethodGet, key, "", http.StatusOK)
}

func (s *Session) request(method, key, body string, statuses ...int) (api.Response, error) {
	begin := time.Now()
	for {
		response, err := s.Send(method, api.KeysPath+key, body, api.TokenHeader, s.token)
		switch {
		case err != nil:
			return response, fmt.Errorf("%s %q failed after %v: %w", method, key, time.Since(begin), err)
		case slices.Contains(statuses, response.Status):
			s.token = response.Token()
			return response, nil
		case !s.RetryUnknowns || !isOutcomeUnknown(response) || time.Since(begin) > poll.Timeout:
			return response, fmt.Errorf("%s %q returned %v after %v, want a status in %v",
				method, key, response, time.Since(begin), statuses)
		}
	}
}

func isOutcomeUnknown(r api.Response) bool {
	return r.Status == http.StatusServiceUnavailable && r.Members["error"] == "Outcome unknown: the write may have taken effect"
}
