package suite

import (
	"fmt"
	"path/filepath"
	"syscall"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// upgrade upgrades a cluster that runs the program earlier, as docs/store/upgrade.md describes. A canary goes first,
// and is rolled back once. period is the duration of the whole test.
func (o *soakOperator) upgrade(earlier string, period time.Duration) error {
	c := o.cluster
	pause := min(period/30, 2*time.Minute)
	load.Sleep(c.ctx, pause)
	err := o.step("backup", "backup of the cluster before the upgrade", func() error {
		if err := runProgram(c.ctx, earlier, "backup", "--cluster", c.Addresses[0], filepath.Join(c.Data, "backup")); err != nil {
			return err
		}
		return c.waitFor(func() error { return runProgram(c.ctx, earlier, "status", c.Addresses[0]) })
	})
	if err != nil {
		return err
	}
	canary, err := c.findLeader(0)
	if err != nil {
		return err
	}
	restart := func(kind string, i int, kvnode string, watchFor time.Duration) error {
		return o.step(kind, fmt.Sprintf("%s: node %d", kind, i+1), func() error {
			err := c.restart(i, syscall.SIGTERM, 0, kvnode)
			if err == nil {
				load.Sleep(c.ctx, watchFor)
			}
			return err
		})
	}
	if err := restart("upgrade of the canary", canary, o.kvnode, 2*pause); err != nil {
		return err
	}
	if err := restart("rollback of the canary", canary, earlier, pause); err != nil {
		return err
	}
	if err := restart("upgrade of the canary", canary, o.kvnode, pause); err != nil {
		return err
	}
	for n := 1; n < soakNodes; n++ {
		if err := restart("rolling upgrade", (canary+n)%soakNodes, o.kvnode, 0); err != nil {
			return err
		}
	}
	return o.step("rolling upgrade", "the cluster raises its minimum release", func() error {
		return c.waitForAll(func(st soakStatus) error {
			if st.MinRelease != st.Release {
				return fmt.Errorf("it runs %s, but the minimum release is %s; the upgrade waits for %v",
					st.Release, st.MinRelease, st.WaitsFor)
			}
			return nil
		})
	})
}
