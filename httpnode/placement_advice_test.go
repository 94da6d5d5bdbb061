package httpnode

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

// snapshotOfPlacement returns the stats of a cluster such as "a b | a b + c", which has two shards and a spare. The
// lowercase letters of a member are its zone, the uppercase ones its host, and "!" marks it as down.
func snapshotOfPlacement(text string, replicaCount int) *statsSnapshot {
	f := view.BootstrapProposal{MinRelease: release.V070, ShardCount: 1 + strings.Count(text, "|")}
	owners, spares, _ := strings.Cut(strings.ReplaceAll(text, "|", ""), "+")
	for i := range strings.Fields(owners) {
		f.Founders = append(f.Founders, view.InitialMember{Address: fmt.Sprint("n", i+1), Life: view.IncarnationID(i + 1)})
	}
	c := view.InitialConfiguration(f)
	members := strings.Fields(owners + spares)
	for i, word := range members {
		life := view.IncarnationID(i + 1)
		if i >= len(f.Founders) {
			c, _ = c.Apply(c.Index+1, view.Enter{Address: fmt.Sprint("n", i+1), Life: life})
		}
		location := view.Location{Zone: strings.Trim(word, "XYZ-!")}
		c, _ = c.Apply(c.Index+1, view.Locate{Life: life, Location: location, Host: strings.Trim(word, "abc-!")})
	}
	if replicaCount != 0 {
		c, _ = c.Apply(c.Index+1, view.Declare{ReplicaCount: replicaCount})
	}
	s := &statsSnapshot{configuration: c}
	for i, m := range c.Members {
		up := !strings.Contains(members[i], "!")
		s.members = append(s.members, memberStats{Member: m, state: memberStateOf(c, i), up: up, votes: i < consensus.MaxVoters})
	}
	return s
}

func TestPlacementAdvice(t *testing.T) {
	const addNodes, addSpare, reshard = "Add nodes", "add a spare", "kvnode shard reshard"
	for _, test := range []struct {
		members         string
		replicaCount    int
		warning, advice string
	}{
		{"- - - + -", 0, "", ""},
		{"X Y Z | X Y Z", 0, "", ""},
		{"aX bX cX", 0, "", ""},
		{"X - -", 0, "", ""},
		{"a a | a a", 0, "make the shard unavailable", addNodes},
		{"a a a | a a a + a", 0, `zone "a"`, addNodes},
		{"a b | a b", 0, "1 of the 2 replicas", addNodes},
		{"a b | a c", 0, "1 of the 2 replicas", addNodes},
		{"a a b | a b b", 0, "2 of the 3 replicas", addNodes},
		{"a a | b b", 0, "2 of the 2 replicas", reshard + " 2"},
		{"a a | b b!", 0, "2 of the 2 replicas", "when all members are up"},
		{"a b | a b + c c", 0, "1 of the 2 replicas", reshard},
		{"a - - | - - -", 0, `zone ""`, "Set ZONE"},
		{"a a | - -", 0, `zone ""`, "Set ZONE"},
		{"a b c + c", 0, `zone "c" has 2 of the 4 voters`, addSpare},
		{"a b c + c", 3, `zone "c" has 2 of the 4 voters`, addSpare},
		{"a b c + c a", 0, "", ""},
		{"a b c | a a b + c c", 0, "replicas of shard 2", addNodes}, // a reshard would give shard 1 four replicas
		{"a b c | a a b + c c", 3, "replicas of shard 2", reshard},
		{"a b c c", 0, "2 of the 4 replicas", "kvnode shard replicas 3"},
		{"a b c c c", 5, "3 of the 5 replicas", addNodes},
		{"a b + c", 2, "1 of the 2 replicas", "kvnode shard replicas 3"},
		{"X X Y | Y Z Z", 0, `host "X" has 2 of the 3 replicas of shard 1`, reshard},
		{"aX aX aY | aY aZ aZ", 3, `host "Z" in "a" has 2`, reshard},
		{"X X Y + Z", 3, `host "X" has 2 of the 3`, reshard},
		{"X X X | X X X", 3, "fine for development", "three hosts"},
		{"- + - -", 0, "shard 1 has only one copy, at n1, although the cluster has 2 idle nodes", "kvnode member add --shard 1 n2 n3"},
		{"X + X Y Y Z", 0, "only one copy", "--shard 1 n3 n5"},
		{"- + -!", 0, "", ""},
		{"- + -", 1, "", ""},
	} {
		s := snapshotOfPlacement(test.members, test.replicaCount)
		check := func(got, want string) {
			if !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s with replica count %d: got %q, want %q", test.members, test.replicaCount, got, want)
			}
		}
		check(strings.Join(s.placement().warnings(), "\n"), test.warning)
		check(s.placement().advice(s.configuration), test.advice)
	}
}
