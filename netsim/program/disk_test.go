//go:build !js && !wasip1

package program

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
)

// TestPowerLossKeepsWhatWasSynced checks that synced data survives a power loss, and that unsynced data survives in
// part or not at all.
func TestPowerLossKeepsWhatWasSynced(t *testing.T) {
	allowed := map[string][]string{
		"synced":          {`"kept"`},
		"renamed durably": {`"kept"`},
		"half":            {`"kept lost"`, `"kept\x00\x00\x00\x00\x00"`}, // later syncs have persisted its length
		"renamed":         {`"gone"`, `"kept"`},
		"unsynced":        {`"gone"`, `"lost"`, `""`},
	}
	met := map[string]bool{}
	for seed := range netsim.Seed(30) {
		r := runTester(t, testWorld{seed: seed, nodes: "one files", faults: "at 1s for 1s crash one", end: 3 * netsim.Second})
		said := r.printed("one")
		list := []string{"half 9 -rw-r--r--", "renamed 4 -rw-r--r--", "renamed durably 4 -rw-r--r--", "synced 4 -rw-r--r--", "unsynced 4 -rw-r--r--"}
		if r.err != nil || len(said) != 20 || !slices.Equal(said[5:10], list) {
			t.Fatalf("seed %d: %v\n%q", seed, r.err, said)
		}
		for _, line := range said[10:15] {
			name, text, _ := strings.Cut(line, ": ")
			if !slices.Contains(allowed[name], text) {
				t.Errorf("seed %d: %s", seed, line)
			}
			met[line] = true
		}
	}
	for name, texts := range allowed {
		for _, text := range texts[:min(2, len(texts))] { // an empty file is rare
			if !met[name+": "+text] {
				t.Errorf("no seed left %s: %s", name, text)
			}
		}
	}
}

// TestStopLosesNoData checks that stopping a process loses no data, synced or not.
func TestStopLosesNoData(t *testing.T) {
	r := runTester(t, testWorld{nodes: "one files", faults: "at 1s for 1s stop one", end: 3 * netsim.Second})
	said := r.printed("one")
	want := []string{`synced: "kept"`, `half: "kept lost"`, `unsynced: "lost"`, `renamed durably: "kept"`, `renamed: "kept"`}
	if r.err != nil || len(said) < 15 || !slices.Equal(said[10:15], want) {
		t.Errorf("%v\n%q\nwant %q", r.err, said, want)
	}
}

func TestSyncHoldsUpOneGoroutine(t *testing.T) {
	wantOutput(t, runTester(t, testWorld{nodes: "one syncs"}), "one", "meanwhile", "synced")
}

func TestFullDisk(t *testing.T) {
	r := runTester(t, testWorld{nodes: "one journal", faults: "at 1s for 2s fill-disk one", end: 5 * netsim.Second})
	wantOutput(t, r, "one", "write /journal: no space left on device", "write /journal: no space left on device")
}

// content returns a dump of all files on the disk, by path.
func (d *disk) content() []byte {
	var b bytes.Buffer
	var walk func(path string, i *inode)
	walk = func(path string, i *inode) {
		fmt.Fprintf(&b, "%s %d %x\n", path, i.number, i.readRange(0, i.length))
		for _, name := range i.sortedNames() {
			walk(path+"/"+name, i.entries[name])
		}
	}
	walk("", d.root)
	return b.Bytes()
}

// TestLogIsTheDisk applies random operations to a disk. Once everything is synced, replaying the log must rebuild the
// same disk. Of an unsynced file, only a prefix may survive.
func TestLogIsTheDisk(t *testing.T) {
	tier.Slow(t)
	for seed := range netsim.Seed(600) {
		draw, kind := seed.Stream("disk"), FileSystemModel(seed%2)
		d := newDisk(kind, nil, nil)
		var log [][]byte
		for range 60 {
			log = append(log, randomDiskOp(d, &draw)...)
		}
		for _, name := range d.root.sortedNames() {
			log = append(log, d.sync(d.root.entries[name])...)
		}
		log = append(log, d.sync(d.root)...)
		if want, got := d.content(), newDisk(kind, nil, log).content(); !bytes.Equal(got, want) {
			t.Fatalf("%s, seed %d: the log makes\n%.300s\nof\n%.300s", kind, seed, got, want)
		}
		written := bytes.Repeat([]byte("unsynced"), 2000)
		d.write(d.create(d.root, "new", false, modeFile), written, 0)
		remains, _ := d.chooseChangesSurvivingCrash(seed.Stream("remains"))
		left := newDisk(kind, nil, append(log, remains...))
		if i := left.root.entries["new"]; i != nil && !bytes.HasPrefix(written, i.readRange(0, i.length)) {
			t.Fatalf("%s, seed %d: %d bytes remain that nobody wrote", kind, seed, i.length)
		}
	}
}

// TestAppendKeepsSyncedData checks that a power loss during an append cuts off only appended bytes.
func TestAppendKeepsSyncedData(t *testing.T) {
	for seed := range netsim.Seed(400) {
		kind, draw := FileSystemModel(seed%2), seed.Stream("sizes")
		d := newDisk(kind, nil, nil)
		file, synced := d.create(d.root, "log", false, modeFile), bytes.Repeat([]byte("s"), int(draw.Below(2*pageSize)))
		d.write(file, synced, 0)
		log := append(d.sync(file), d.sync(d.root)...)
		d.write(file, bytes.Repeat([]byte("a"), int(draw.Below(pageSize))), len(synced))
		remains, _ := d.chooseChangesSurvivingCrash(seed.Stream("remains"))
		left := newDisk(kind, nil, append(log, remains...)).root.entries["log"]
		if !bytes.HasPrefix(left.readRange(0, left.length), synced) {
			t.Fatalf("%s, seed %d: %d bytes were synced, and %d remain", kind, seed, len(synced), left.length)
		}
	}
}

// TestModeDurability checks that a file's mode and owner become durable when it is synced, and not before.
func TestModeDurability(t *testing.T) {
	for _, kind := range []FileSystemModel{Ext4, POSIX} {
		d := newDisk(kind, nil, nil)
		var log [][]byte
		for _, i := range []*inode{d.create(d.root, "file", false, 0o600), d.create(d.root, "directory", true, 0o700)} {
			log = append(append(log, d.sync(i)...), d.sync(d.root)...)
			made, later := i.fileAttributes, fileAttributes{0o640, 1000, 50}
			d.setAttributes(i, later)
			if now := newDisk(kind, nil, log).inodes[i.number].fileAttributes; now != made {
				t.Errorf("%s, %s: %v without a sync", kind, i.name, now)
			}
			log = append(log, d.sync(i)...)
			if now := newDisk(kind, nil, log).inodes[i.number].fileAttributes; now != later {
				t.Errorf("%s, %s: %v after a sync", kind, i.name, now)
			}
		}
	}
}

// TestDiskModels checks where the two disk models differ: names whose directory was not synced, and background
// writeback.
func TestDiskModels(t *testing.T) {
	const file, directory, soon, late = "its file synced", "its directory synced", "5 s later", "35 s later"
	for _, c := range []struct {
		kind  FileSystemModel
		what  string
		stays bool
	}{
		{Ext4, file, true}, {Ext4, directory, true}, {Ext4, soon, true}, {Ext4, late, true},
		{POSIX, file, false}, {POSIX, directory, true}, {POSIX, soon, false}, {POSIX, late, false},
	} {
		gone, empty := 0, 0
		for seed := range netsim.Seed(50) {
			d := newDisk(c.kind, nil, nil)
			i := d.create(d.root, "new", false, modeFile)
			d.write(i, []byte("text"), 0)
			var log [][]byte
			switch c.what {
			case file:
				log = d.sync(i)
			case directory:
				log = append(d.sync(i), d.sync(d.root)...)
			default:
				for at := d.nextWriteback(); at > 0 && (c.what == late || at <= commitInterval); at = d.nextWriteback() {
					d.now = at
					log = append(log, d.writeback()...)
				}
			}
			remains, _ := d.chooseChangesSurvivingCrash(seed.Stream("remains"))
			if left := newDisk(c.kind, nil, append(log, remains...)).root.entries["new"]; left == nil {
				gone++
			} else if left.length == 0 {
				empty++
			}
		}
		if c.stays != (gone == 0) || c.kind == Ext4 && (c.what == soon) != (empty > 0) {
			t.Errorf("%s, a new file, %s: gone in %d of 50 seeds, empty in %d", c.kind, c.what, gone, empty)
		}
	}
}

// TestPeriodicWriteback checks that the length of a steadily growing file is persisted every 5 s, not on each write.
func TestPeriodicWriteback(t *testing.T) {
	d := newDisk(Ext4, nil, nil)
	i := d.create(d.root, "log", false, modeFile)
	d.write(i, []byte("synced"), 0)
	d.sync(i)
	writes := 0
	for ; d.now < 20*netsim.Second; d.now += 100 * netsim.Millisecond {
		if due := d.nextWriteback(); due > 0 && due <= d.now {
			d.writeback()
			writes++
		}
		d.write(i, []byte("x"), i.length)
	}
	if writes != 3 {
		t.Errorf("%d times in 20 s", writes)
	}
}

// randomDiskOp applies a random operation to d and returns the records to append to the log.
func randomDiskOp(d *disk, draw *netsim.Stream) [][]byte {
	name, to := string('a'+rune(draw.Below(6))), string('a'+rune(draw.Below(6)))
	at := resolvedPath{d.root, name, d.root.entries[name]}
	switch kind := draw.Below(10); {
	case at.inode == nil:
		d.create(d.root, name, false, modeFile)
	case kind < 5:
		d.write(at.inode, bytes.Repeat([]byte{byte(1 + draw.Below(255))}, int(draw.Below(10_000))), int(draw.Below(20_000)))
	case kind < 6:
		d.resize(at.inode, int(draw.Below(20_000)))
	case kind < 7:
		d.remove(at)
	case kind < 8 && to != name:
		d.rename(at, resolvedPath{d.root, to, d.root.entries[to]})
	default:
		return d.sync(at.inode)
	}
	return nil
}

func TestLikeUnix(t *testing.T) {
	wantOutput(t, runTester(t, testWorld{nodes: "one unix"}), "one",
		"0 <nil>",
		"rename segments segments/a/b: no such file or directory rename segments segments/a: invalid argument",
		"write f: bad file descriptor truncate f: invalid argument",
		"read f: bad file descriptor truncate f: invalid argument",
		"write f: file too large",
		"<nil> resource temporarily unavailable",
		"<nil> 1s",
		"after a sync: <nil>",
		"listen tcp 10.0.0.77:80: bind: cannot assign requested address",
		"<nil>")
}

// TestMappedFile checks that writes to a mapped file survive the process, and also a power loss if they were synced.
func TestMappedFile(t *testing.T) {
	const first = `"synced" "written" "with a file" <nil>`
	wantOutput(t, runTester(t, testWorld{nodes: "one mapped", faults: "at 5s for 1s crash one"}), "one", first, `"synced" is left, <nil>`)
	wantOutput(t, runTester(t, testWorld{nodes: "one leaves", restart: 15 * netsim.Second}), "one", first, `"writte" is left, <nil>`)
}

// TestFileTrace checks that the trace shows a program's file operations, the data lost in a power loss, and the last
// output of a process.
func TestFileTrace(t *testing.T) {
	traceOf := func(s testWorld) string { return strings.Join(runTester(t, s).trace, "\n") }
	lost := ""
	for seed := netsim.Seed(0); lost == "" && seed < 20; seed++ {
		all := traceOf(testWorld{seed: seed, nodes: "one files", faults: "at 1s for 1s crash one", end: 3 * netsim.Second})
		if !strings.Contains(all, "one wrote data/tmp (4 bytes)\n") || !strings.Contains(all, "one renamed it to data/renamed\n") {
			t.Fatalf("file operations are missing from\n%s", all)
		}
		_, lost, _ = strings.Cut(all, "one recovered its ext4 disk. Lost: ")
	}
	if want := "the new name of data/renamed (directory never synced)"; !strings.Contains(lost, want) {
		t.Errorf("%q is not lost in\n%s", want, lost)
	}
	if all := traceOf(testWorld{nodes: "one exit", restart: 8 * netsim.Second}); !strings.Contains(all, `one exited with status 3; last output: "bye"`) {
		t.Errorf("the last output is missing from\n%s", all)
	}
}
