package view_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

// restoringCluster is a configuration of n1 to n4, whose incarnations are 1 to 4.
type restoringCluster struct {
	*view.Configuration
	t *testing.T
}

// newRestoringCluster marks the first members as Restoring.
func newRestoringCluster(t *testing.T, marked int) *restoringCluster {
	proposal := view.BootstrapProposal{ShardCount: 1, MinRelease: release.V060}
	for i := 1; i <= 4; i++ {
		proposal.Founders = append(proposal.Founders, view.InitialMember{Address: fmt.Sprint("n", i), Life: view.IncarnationID(i), Restoring: i <= marked})
	}
	return &restoringCluster{view.InitialConfiguration(proposal), t}
}

// apply applies an entry, and continues with the decoded result.
func (c *restoringCluster) apply(e view.Entry) {
	c.t.Helper()
	before := view.AppendConfiguration(nil, c.Configuration)
	next, _ := c.Apply(c.Index+1, e)
	if !bytes.Equal(before, view.AppendConfiguration(nil, c.Configuration)) {
		c.t.Fatalf("%+v has modified the previous configuration", e)
	}
	r := codec.NewReader(view.AppendConfiguration(nil, next))
	if c.Configuration = view.ReadConfiguration(&r); r.Close() != nil {
		c.t.Fatalf("the configuration after %+v does not decode", e)
	}
}

// report reports a part such as "a 1/3". The backups a and b are of the same cluster, and c is of another.
func (c *restoringCluster) report(life view.IncarnationID, text string, imported bool) {
	c.t.Helper()
	var p view.BackupPart
	if _, err := fmt.Sscanf(text, "%x %d/%d", &p.Backup.ID, &p.Index, &p.Count); err != nil {
		c.t.Fatal(err)
	}
	if p.Backup.Source = 1; p.Backup.ID == 0xc {
		p.Backup.Source = 2
	}
	c.apply(view.PartReport{Life: life, Part: p, Imported: imported})
}

func (c *restoringCluster) remove(life view.IncarnationID) {
	c.t.Helper()
	c.apply(view.Request{By: 4, Number: c.Index, Operation: view.Remove{Address: fmt.Sprint("n", uint64(life)), Down: []view.IncarnationID{life}}})
}

// want checks whether the cluster serves, and that its problem contains a text, or that it has none.
func (c *restoringCluster) want(serves bool, problem string) {
	c.t.Helper()
	got := c.DescribeIncompleteRestores()
	if c.AwaitsRestore() == serves || (len(c.IncompleteRestores()) == 0) != (problem == "") || !strings.Contains(got, problem) {
		c.t.Errorf("serves: %t, problem: %q; want %t and %q", !c.AwaitsRestore(), got, serves, problem)
	}
}

func TestPartsOfNewCluster(t *testing.T) {
	for parts, problem := range map[string]string{
		"a 1/1":             "",
		"a 1/3,a 2/3,a 3/3": "",
		"a 1/2,a 1/2,a 2/2": "",
		"a 1/2,a 2/4,a 4/4": "",
		"a 1/1,c 1/1":       "",
		"a 2/4":             "is missing parts 1/4, 3/4, 4/4 (n1 has 2/4)",
		"a 1/3,a 1/3,a 3/3": "is missing part 2/3 (n1 has 1/3, n2 has 1/3, n3 has 3/3)",
		"a 1/3,b 2/3,a 3/3": "is missing part 2/3 (n1 has 1/3, n3 has 3/3); backup 000000000000000b",
		"a 1/2,a 2/4":       "is missing part 4/4",
		"a 1/1,b 1/1":       "is another snapshot of the same cluster as backup 000000000000000b",
	} {
		t.Run(parts, func(t *testing.T) {
			all := strings.Split(parts, ",")
			c := newRestoringCluster(t, len(all))
			for i, part := range all {
				if stage := c.PartStage(1); stage > view.PartHeld {
					t.Errorf("the imports start after %d reports", i)
				}
				c.report(view.IncarnationID(i+1), part, false)
			}
			if c.want(false, problem); (c.PartStage(1) == view.PartImporting) != (problem == "") {
				t.Errorf("the stage is %d", c.PartStage(1))
			}
			if problem != "" {
				c.apply(view.AcceptRestore{Backup: 0xa})
				c.apply(view.AcceptRestore{Backup: 0xb})
			}
			for i, part := range all {
				if c.want(false, ""); c.PartStage(view.IncarnationID(i+1)) != view.PartImporting {
					t.Errorf("part %s is held", part)
				}
				c.report(view.IncarnationID(i+1), part, true)
			}
			c.report(1, all[0], false) // a late copy
			c.want(true, "")
		})
	}
}

func TestWrongPartIsReplaced(t *testing.T) {
	c := newRestoringCluster(t, 2)
	c.report(1, "a 1/2", false)
	c.report(2, "b 2/2", false)
	c.apply(view.Enter{Address: "n2", Life: 9, Instead: 2})
	c.want(false, "is missing part 2/2 (n1 has 1/2); no part has been reported by n2")
	c.report(2, "b 2/2", false) // a late copy
	c.report(9, "a 2/2", false)
	c.report(1, "a 1/2", true)
	c.report(9, "a 2/2", true)
	c.want(true, "")
}

func TestPartIsLost(t *testing.T) {
	c := newRestoringCluster(t, 2)
	c.report(1, "a 1/2", false)
	c.report(2, "a 2/2", false)
	c.report(1, "a 1/2", true)
	c.remove(2)
	c.want(false, "is missing part 2/2")
	c.report(3, "a 2/2", false)
	c.want(false, "")
	c.remove(3)
	c.apply(view.AcceptRestore{Backup: 0xb})
	c.want(false, "is missing part 2/2")
	c.apply(view.AcceptRestore{Backup: 0xa})
	c.want(true, "")
}

func TestImportedKeysAreLost(t *testing.T) {
	proposal := view.BootstrapProposal{ShardCount: 2, MinRelease: release.V060}
	for i := 1; i <= 4; i++ {
		proposal.Founders = append(proposal.Founders, view.InitialMember{Address: fmt.Sprint("n", i), Life: view.IncarnationID(i), Restoring: i == 1})
	}
	c := &restoringCluster{view.InitialConfiguration(proposal), t}
	c.report(1, "a 1/1", false)
	c.apply(view.Enter{Address: "n3", Life: 8, Instead: 3})
	c.want(false, "")
	c.apply(view.Enter{Address: "n4", Life: 9, Instead: 4})
	c.report(1, "a 1/1", true)
	c.want(false, "has lost imported keys")
	c.apply(view.AcceptRestore{Backup: 0xa})
	c.want(true, "")
}

// Some keys of a backup may be imported, so another one cannot take its place.
func TestStartedBackupIsNotForgotten(t *testing.T) {
	c := newRestoringCluster(t, 1)
	c.report(1, "a 1/1", false)
	c.apply(view.Enter{Address: "n1", Life: 9, Instead: 1})
	c.report(9, "b 1/1", false)
	if c.want(false, "is no longer on any member"); c.PartStage(9) != view.PartHeld {
		t.Error("the other backup is imported")
	}
}

func TestPartsOfRunningCluster(t *testing.T) {
	c := newRestoringCluster(t, 0)
	c.report(1, "a 1/2", false)
	if c.want(true, "is missing part 2/2"); c.PartStage(1) != view.PartImporting {
		t.Error("the part is held")
	}
	c.report(1, "a 1/2", true)
	c.remove(1)
	c.want(true, "is missing part 2/2 (a former member had 1/2)")
	c.report(2, "a 2/2", false)
	c.report(3, "b 1/1", false)
	c.want(true, "")
}

func TestNoPartsBeforeUpgrade(t *testing.T) {
	old := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, MinRelease: release.V050, Founders: []view.InitialMember{{Address: "a", Life: 1}}})
	if c, _ := old.Apply(2, view.PartReport{Life: 1, Part: view.BackupPart{Index: 1, Count: 1}}); c != old {
		t.Error("release 0.5.0 could not decode the configuration")
	}
}
