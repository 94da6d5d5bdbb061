package httpnode

import (
	"net/http"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestLeaderHint(t *testing.T) {
	m := respondingMachine(core.Response{Status: wire.StatusNotFound}, new([]core.Request))
	n := fakeNode(t, m, Config{})
	for _, leader := range []string{"a:1", "b:2", ""} {
		n.engine.inspectMachine(func(stateMachine) { m.leader = leader })
		for _, c := range []struct {
			method, query, want string
			header              []string
		}{
			{http.MethodGet, "", "", nil},
			{http.MethodGet, "?quorum=true", leader, nil},
			{http.MethodDelete, "", "", nil},
			{http.MethodDelete, "", leader, []string{"If-Match", "*"}},
			{http.MethodDelete, "?quorum=true", leader, nil},
		} {
			response := do(n.Handler(), c.method, keyPathPrefix+"k"+c.query, "", c.header...)
			if got := response.Header().Get(leaderHeader); got != c.want {
				t.Errorf("%s %q %q: the leader is %q, want %q", c.method, c.query, c.header, got, c.want)
			}
		}
	}
}
