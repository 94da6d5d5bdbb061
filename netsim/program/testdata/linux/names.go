package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// directories are made, listed and removed.
func directories() {
	put("f", "")
	say("mkdir", os.Mkdir("d", 0o700))
	say("again", os.Mkdir("d", 0o700))
	say("below a file", os.Mkdir("f/d", 0o700))
	say("below nothing", os.Mkdir("no/d", 0o700))
	say("with all above", os.MkdirAll("a/b/c", 0o700), os.MkdirAll("a/b/c", 0o700))
	say("with all above, over a file", os.MkdirAll("f/b/c", 0o700))
	info, err := os.Stat("d")
	say("mode", info.Mode(), info.IsDir(), err)

	const letters = "qwertyuiopasdfghjklzxcvbnm"
	for _, c := range letters {
		put("d/"+string(c), "")
	}
	d, err := os.Open("d")
	check(err)
	list, err := d.Readdirnames(-1)
	say("Readdirnames", len(list), err)
	say("Readdirnames has the order of names", slices.IsSorted(list))
	list, err = d.Readdirnames(3)
	say("Readdirnames at the end", len(list), err)
	check(second(d.Seek(0, io.SeekStart)))
	first, err := d.Readdirnames(3)
	say("Readdirnames from the begin", len(first), err)
	rest, err := d.ReadDir(100)
	say("the rest", len(rest), err)
	entries, err := os.ReadDir("d")
	say("ReadDir", len(entries), entries[0], err)
	put("d/late", "")
	check(second(d.Seek(0, io.SeekStart)))
	list, err = d.Readdirnames(-1)
	say("what came later", slices.Contains(list, "late"), err)
	d, err = os.Open("d")
	check(err)
	say("read", second(d.Read(make([]byte, 1))))
	say("write", second(d.Write([]byte("x"))))
	say("sync", d.Sync())
	say("ReadFile", second(os.ReadFile("d")))
	say("ReadDir of a file", second(os.ReadDir("f")))
	say("ReadDir of nothing", second(os.ReadDir("none")))
	matches, err := filepath.Glob("d/[a-d]")
	say("glob", matches, err)
	var walked []string
	err = filepath.WalkDir("a", func(path string, _ fs.DirEntry, err error) error { walked = append(walked, path); return err })
	say("walk", walked, err)

	say("remove a full one", os.Remove("d"))
	say("unlink a directory", syscall.Unlink("a"))
	say("rmdir a file", syscall.Rmdir("f"))
	say("remove none", os.Remove("none"))
	say("rmdir none", syscall.Rmdir("none"))
	say("remove all", os.RemoveAll("d"), os.RemoveAll("d"))
	temporary, err := os.MkdirTemp(".", "t-*")
	check(err)
	say("temporary", len(temporary) > 4, second(os.Stat(temporary)))
}

// renames tests the errors of rename(2) for each kind of existing target.
func renames() {
	prepare := func() {
		check(os.RemoveAll("w"))
		check(os.MkdirAll("w/full/x", 0o700))
		check(os.MkdirAll("w/empty", 0o700))
		put("w/file", "file")
		put("w/other", "other")
	}
	for _, from := range []string{"file", "full", "empty", "none"} {
		for _, to := range []string{"other", "file", "full", "empty", "full/x", "full/x/y", "empty/new", "new", "no/new", "file/new"} {
			prepare()
			err := syscall.Rename("w/"+from, "w/"+to)
			say("syscall "+from+" to "+to, err)
			prepare()
			err = os.Rename("w/"+from, "w/"+to)
			say(from+" to "+to, err, second(os.Stat("w/"+from)) == nil, second(os.Stat("w/"+to)) == nil)
		}
	}
	prepare()
	say("the content goes along", os.Rename("w/file", "w/other"), get("w/other"), get("w/file"))
	say("a directory goes along", os.Rename("w/full", "w/moved"), second(os.Stat("w/moved/x")), second(os.Stat("w/full/x")))
}

// paths tests unusual paths.
func paths() {
	put("f", "f")
	check(os.Mkdir("d", 0o700))
	for _, path := range []string{"f/", "f/.", "d/", "d/.", "d/..", "d/../f", "no/../f", "f/../f", "./f", "d//../f", "", "a\x00b", "none/"} {
		_, err := os.Stat(path)
		say("stat "+strings.ReplaceAll(path, "\x00", "0"), err)
		_, err = os.Open(path)
		say("open "+strings.ReplaceAll(path, "\x00", "0"), err, errors.Is(err, fs.ErrNotExist))
	}
	say("create new/", second(os.Create("new/")))
	say("mkdir new/", os.Mkdir("new/", 0o700))
	say("remove f/", os.Remove("f/"))
	say("rename f/", os.Rename("f/", "g"))
	say("remove new/", os.Remove("new/"))
	for _, length := range []int{255, 256} {
		err := second(os.Create(strings.Repeat("x", length)))
		say("a long name "+strings.Repeat("x", length-253), errors.Is(err, syscall.ENAMETOOLONG))
	}

	check(os.MkdirAll("w/sub", 0o700))
	check(os.Chdir("w"))
	at, err := os.Getwd()
	say("getwd", filepath.Base(at), err)
	put("here", "1")
	say("relative", second(os.Stat("../w/here")))
	say("remove .", os.Remove("."))
	check(os.Chdir("sub"))
	say("chdir to a file", os.Chdir("../here"))
	say("chdir to nothing", os.Chdir("none"))
	say("remove where one is", os.Remove("../sub"))
	say("create there", second(os.Create("x")))
}

// below uses os.Root, which opens nothing outside of a directory.
func below() {
	check(os.MkdirAll("r/sub", 0o700))
	put("secret", "s")
	r, err := os.OpenRoot("r")
	check(err)
	f, err := r.Create("sub/f")
	say("create", err, second(f.WriteString("x")))
	say("open ..", second(r.Open("../secret")))
	say("open sub/..", second(r.Open("sub/../sub/f")))
	say("mkdir", r.Mkdir("m", 0o700), r.MkdirAll("m/n/o", 0o700))
	info, err := r.Stat("sub/f")
	say("stat", info.Size(), err)
	say("rename", r.Rename("sub/f", "m/g"))
	text, err := r.ReadFile("m/g")
	say("read", string(text), err)
	say("write", r.WriteFile("w", []byte("w"), 0o600))
	say("remove", r.Remove("m/g"), r.RemoveAll("m"))
	list, err := fs.ReadDir(r.FS(), ".")
	say("list", list, err)
	say("copy", os.CopyFS("copy", os.DirFS("r")), get("copy/w"))
	say("open the outside", second(os.OpenInRoot("r", "../secret")))
}

// links tests hard and symbolic links.
func links() {
	put("f", "text")
	say("link", os.Link("f", "hard"), get("hard"))
	put("hard", "changed")
	info, err := os.Stat("hard")
	check(err)
	other, err := os.Stat("f")
	say("one file", get("f"), os.SameFile(info, other), err)
	say("link to what is there", os.Link("f", "hard"))
	say("link of nothing", os.Link("none", "new"))
	say("rename to itself by another name", os.Rename("f", "hard"), get("f"), get("hard"))
	say("remove one name", os.Remove("f"), get("hard"))

	check(os.Mkdir("d", 0o700))
	put("d/x", "in d")
	say("link of a directory", os.Link("d", "new") != nil)
	say("symlink", os.Symlink("hard", "soft"), get("soft"))
	say("symlink again", os.Symlink("d", "soft"))
	say("symlink to a directory", os.Symlink("d", "e"), get("e/x"))
	say("symlink upwards", os.Symlink("../hard", "d/up"), get("d/up"))
	say("symlink to nothing", os.Symlink("none", "lost"), get("lost"))
	say("symlink to itself", os.Symlink("round", "round"), errors.Is(second(os.Open("round")), syscall.ELOOP))
	put("lost", "found")
	say("write through a symlink", get("none"))
	for _, name := range []string{"soft", "e", "hard", "none/x", "nothing"} {
		target, err := os.Readlink(name)
		say("readlink "+name, target, err)
		path, err := filepath.EvalSymlinks(name)
		say("the real path of "+name, path, err)
	}
	for _, name := range []string{"soft", "e"} {
		link, err := os.Lstat(name)
		check(err)
		behind, err := os.Stat(name)
		check(err)
		say("lstat and stat "+name, link.Mode().Type(), link.Size(), behind.Mode().Type())
	}
	say("rename a symlink", os.Rename("soft", "moved"), get("moved"))
	say("remove a symlink", os.Remove("moved"), get("hard"))
	say("remove all behind one", os.RemoveAll("e"), get("d/x"))
	entries, err := os.ReadDir(".")
	say("list", entries, err)
}
