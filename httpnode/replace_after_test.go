package httpnode

import (
	"errors"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

func TestReplaceAfterRequiresAReplicaCount(t *testing.T) {
	stored := func(count int) []core.Record {
		founders := []view.InitialMember{{Address: "a:1", Life: 1}}
		c := view.InitialConfiguration(view.BootstrapProposal{MinRelease: release.V070, ShardCount: 1, Founders: founders})
		c, _ = c.Apply(c.Index+1, view.Declare{ReplicaCount: count})
		return []core.Record{{Key: core.ConfigurationRecordKey(), Value: view.AppendConfiguration(nil, c)}}
	}
	all, others := []string{"a:1", "b:1"}, []string{"b:1"}
	for _, test := range []struct {
		name    string
		config  core.Config
		records []core.Record
		want    error
	}{
		{name: "single node", want: ErrNoReplicaCount},
		{name: "initial member", config: core.Config{View: all}, want: ErrNoReplicaCount},
		{name: "initial member with a count", config: core.Config{View: all, ReplicaCount: 2}},
		{name: "initial member that names its cluster", config: core.Config{View: all, ExpectedCluster: 7}},
		{name: "new spare", config: core.Config{View: others}},
		{name: "member of a cluster with a count", config: core.Config{View: all}, records: stored(2)},
		{name: "member of a cluster without one", config: core.Config{View: others}, records: stored(0), want: ErrNoReplicaCount},
	} {
		test.config.Address = "a:1"
		test.config.ReplaceAfter = time.Minute
		if err := checkReplaceAfter(&test.config, test.records); !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, err, test.want)
		}
	}
}
