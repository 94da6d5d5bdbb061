package view_test

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// withSpares returns a configuration with one shard, followed by spares. Each word of the arguments is the location of
// a member, such as "a" or "eu/a". The incarnations are 1, 2 and so on.
func withSpares(owners, spares string) *view.Configuration {
	f := view.BootstrapProposal{MinRelease: release.V060, ShardCount: 1}
	for i, word := range strings.Fields(owners) {
		f.Founders = append(f.Founders, view.InitialMember{Address: fmt.Sprint("n", i+1), Life: view.IncarnationID(i + 1), Location: locate(word)})
	}
	c := view.InitialConfiguration(f)
	for _, word := range strings.Fields(spares) {
		life := view.IncarnationID(len(c.Members) + 1)
		c = applyAll(c, view.Enter{Address: fmt.Sprint("n", int(life)), Life: life}, view.Locate{Life: life, Location: locate(word)})
	}
	return c
}

func locate(word string) view.Location {
	if region, zone, ok := strings.Cut(word, "/"); ok {
		return view.Location{Region: region, Zone: zone}
	}
	return view.Location{Zone: word}
}

func applyAll(c *view.Configuration, entries ...view.Entry) *view.Configuration {
	for _, e := range entries {
		c, _ = c.Apply(c.Index+1, e)
	}
	return c
}

func TestSpareKeepsTheShardSpread(t *testing.T) {
	for _, test := range []struct {
		owners, spares string // the first owner is evicted
		want           view.IncarnationID
	}{
		{"a b c", "b a", 5},
		{"a b c", "c d", 5},
		{"a b c", "b c", 0},
		{"a a b", "a c", 5},
		{"eu/a eu/b eu/c", "us/a", 0},
		{"eu/a us/a as/a", "us/b", 0},
		{"eu/a us/a as/a", "af/a", 4},
		{"eu/a eu/b us/a", "af/a eu/c", 5},
	} {
		c := withSpares(test.owners, test.spares)
		c = applyAll(c, view.Evict{Life: 1, Epoch: c.Epoch})
		if got, _ := c.PlanSubstitute(c.Vacancies[0], nil).(view.Substitute); got.Spare != test.want {
			t.Errorf("%s with the spares %s: got member %d, want %d", test.owners, test.spares, got.Spare, test.want)
		}
		if c.PlanSubstitute(c.Vacancies[0], []view.IncarnationID{4, 5}) != nil {
			t.Errorf("%s with the spares %s: a spare that is down is chosen", test.owners, test.spares)
		}
	}
}

func TestUnsafeEvictionIsIgnored(t *testing.T) {
	three, four, two := withSpares("a b c", "a"), withSpares("a b c d", ""), withSpares("a b", "")
	resharding := applyAll(four, view.Request{By: 2, Number: 1, Operation: view.StartReshard{Count: 2, Up: []string{"n2", "n3", "n4", "n1"}}})
	for _, test := range []struct {
		name  string
		c     *view.Configuration
		entry view.Entry
	}{
		{"earlier epoch", three, view.Evict{Life: 1, Epoch: three.Epoch - 1}},
		{"no member", three, view.Evict{Life: 9, Epoch: three.Epoch}},
		{"one owner left", two, view.Evict{Life: 1, Epoch: two.Epoch}},
		{"half of the voters down", four, view.Evict{Life: 1, Epoch: four.Epoch, Down: []view.IncarnationID{1, 2}}},
		{"reshard", resharding, view.Evict{Life: 1, Epoch: resharding.Epoch}},
		{"spare of an earlier epoch", three, view.Substitute{Spare: 4, For: 1, Epoch: three.Epoch - 1}},
		{"owner as a spare", three, view.Substitute{Spare: 2, For: 1, Epoch: three.Epoch}},
		{"no vacancy", three, view.Substitute{Spare: 4, For: 9, Epoch: three.Epoch}},
	} {
		if applyAll(test.c, test.entry) != test.c {
			t.Errorf("%s: the entry has an effect", test.name)
		}
	}
}

// wantEviction checks that an entry Evict removes a member, or is ignored for the given reason.
func (c *restoringCluster) wantEviction(life view.IncarnationID, want string) {
	c.t.Helper()
	next, obstacle := c.PlanEviction(life, nil)
	if !strings.Contains(obstacle, want) || (next == nil) != (want != "") {
		c.t.Fatalf("member %d: got the entry %v and the obstacle %q, want %q", life, next, obstacle, want)
	}
	if c.apply(view.Evict{Life: life, Epoch: c.Epoch}); c.WasEvicted(life) != (want == "") {
		c.t.Fatalf("member %d: the evicted members are %v", life, c.Evicted)
	}
}

func TestEvictionWaitsForARestore(t *testing.T) {
	const ownPart, cluster = "its part of a backup", "has not finished its restore"
	c := newRestoringCluster(t, 2)
	c.wantEviction(1, ownPart)
	c.wantEviction(4, cluster)
	c.report(1, "a 1/3", true)
	c.report(2, "a 2/3", true)
	c.wantEviction(1, cluster) // no member is marked, but a part is missing
	c.apply(view.AcceptRestore{Backup: 0xa})

	c.report(3, "c 1/1", false) // into the running cluster
	c.wantEviction(3, ownPart)
	c.wantEviction(1, "")
	if c.PartStage(3) != view.PartImporting || len(c.Vacancies) != 1 {
		t.Errorf("the decoded configuration has the stage %d and the vacancies %v", c.PartStage(3), c.Vacancies)
	}
}

func TestLostSubstituteIsReplaced(t *testing.T) {
	c := withSpares("a b", "a a")
	c = applyAll(c, view.Substitute{Spare: 3, For: 1, Epoch: c.Epoch})
	if next, _ := c.PlanEviction(1, []view.IncarnationID{1, 3}); next != nil {
		t.Errorf("while the first spare is down, the next entry is %+v", next)
	}
	c = applyAll(c, view.Request{By: 2, Number: 1, Operation: view.Remove{Address: "n3", Down: []view.IncarnationID{3}}})
	next, obstacle := c.PlanEviction(1, []view.IncarnationID{1})
	if next == nil {
		t.Fatalf("after the first spare is deleted: %s", obstacle)
	}
	if c = applyAll(c, next); c.Members[c.MemberOf(4)].Shard != 1 {
		t.Errorf("%+v has not assigned the second spare", next)
	}
}

func TestLeavingMemberDoesNotReturn(t *testing.T) {
	c := applyAll(withSpares("a b c", ""), view.Request{By: 2, Number: 1, Operation: view.Remove{Address: "n1"}})
	if c = applyAll(c, view.Evict{Life: 1, Epoch: c.Epoch}); !c.HasEnded(1) || c.WasEvicted(1) || len(c.Vacancies) > 0 {
		t.Errorf("ended %v, evicted %v, vacancies %v", c.Ended, c.Evicted, c.Vacancies)
	}
}

func TestOperatorEndsAVacancy(t *testing.T) {
	c := withSpares("a b c", "b")
	c = applyAll(c, view.Evict{Life: 1, Epoch: c.Epoch})
	added := applyAll(c, view.Request{By: 2, Number: 1, Operation: view.AddMember{Address: "n4", Shard: 1}})
	resharded := applyAll(c, view.Request{By: 2, Number: 1, Operation: view.StartReshard{Count: 1, Up: []string{"n2", "n3"}}})
	for i, replica := range resharded.Reshard.Require {
		report := view.Report{Life: view.IncarnationID(i + 2), Epoch: resharded.Epoch}
		report.Ready = append(report.Ready, replica)
		resharded = applyAll(resharded, report)
	}
	if len(c.Vacancies) != 1 || len(added.Vacancies) != 0 || len(resharded.Vacancies) != 0 {
		t.Errorf("the vacancies %v are %v after add-member, and %v after a reshard", c.Vacancies, added.Vacancies, resharded.Vacancies)
	}
}

func TestReplacementsAreEncoded(t *testing.T) {
	c := withSpares("a b c d e", "b")
	c = applyAll(c, view.Evict{Life: 1, Epoch: c.Epoch}, view.Substitute{Spare: 6, For: 2, Epoch: c.Epoch + 1})
	encoded := view.AppendConfiguration(nil, c)
	r := codec.NewReader(encoded)
	got := view.ReadConfiguration(&r)
	if r.Close() != nil || encoded[0] != 5 || !bytes.Equal(view.AppendConfiguration(nil, got), encoded) {
		t.Fatalf("version %d: %v", encoded[0], r.Err())
	}
	if !got.WasEvicted(1) || !got.Members[0].Substituted || !reflect.DeepEqual(got.Vacancies, []view.Vacancy{{Life: 1, Shard: 1, Location: view.Location{Zone: "a"}}}) {
		t.Errorf("got %v, %+v and %+v", got.Evicted, got.Members[0], got.Vacancies)
	}
	for _, id := range []shard.ID{0, 2} {
		c.Vacancies[0].Shard = id
		if r = codec.NewReader(view.AppendConfiguration(nil, c)); view.ReadConfiguration(&r) != nil {
			t.Errorf("a vacancy in shard %d is accepted", id)
		}
	}
}
