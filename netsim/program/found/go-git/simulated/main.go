//go:build netsim

// Command go-git mirrors a repository.
package main

import (
	"errors"
	"time"

	"github.com/go-git/go-billy/v5/memfs"
	"github.com/go-git/go-billy/v5/osfs"
	"github.com/go-git/go-git/v5"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/cache"
	"github.com/go-git/go-git/v5/plumbing/object"
	"github.com/go-git/go-git/v5/plumbing/transport/client"
	"github.com/go-git/go-git/v5/plumbing/transport/server"
	"github.com/go-git/go-git/v5/storage/filesystem"
	"github.com/go-git/go-git/v5/storage/memory"

	"github.com/sequitur-kv/sequitur/netsim/program/found/served"
)

const url = "memory://upstream/project"

type store struct{ upstream *git.Repository }

// commit adds an empty commit. It is the same one for the same message.
func (s store) commit(message string) error {
	files, err := s.upstream.Worktree()
	if err != nil {
		return err
	}
	_, err = files.Commit(message, &git.CommitOptions{
		AllowEmptyCommits: true,
		Author:            &object.Signature{Name: "somebody", Email: "somebody@example.com", When: time.Unix(0, 0)},
	})
	return err
}

// mirror opens the mirror, as each process does that uses it.
func mirror() (*git.Repository, error) {
	disk := filesystem.NewStorage(osfs.New("/mirror", osfs.WithBoundOS()), cache.NewObjectLRUDefault())
	repository, err := git.Open(disk, nil)
	if errors.Is(err, git.ErrRepositoryNotExists) {
		return git.Clone(disk, nil, &git.CloneOptions{URL: url})
	}
	return repository, err
}

// Put makes a branch upstream, and fetches it.
func (s store) Put(_, value string) error {
	files, err := s.upstream.Worktree()
	if err != nil {
		return err
	}
	if err := files.Checkout(&git.CheckoutOptions{Branch: plumbing.NewBranchReferenceName(value), Create: true}); err != nil {
		return err
	}
	if err := s.commit(value); err != nil {
		return err
	}
	repository, err := mirror()
	if err != nil {
		return err
	}
	return repository.Fetch(&git.FetchOptions{})
}

// Get reads the first commit, which was cloned at the start.
func (store) Get(string) (string, error) {
	repository, err := mirror()
	if err != nil {
		return "", err
	}
	head, err := repository.Head()
	if err != nil {
		return "", err
	}
	_, err = repository.CommitObject(head.Hash())
	return "", err
}

func main() {
	served.Run(func() (served.Store, error) {
		storage := memory.NewStorage()
		upstream, err := git.Init(storage, memfs.New())
		if err != nil {
			return nil, err
		}
		client.InstallProtocol("memory", server.NewClient(server.MapLoader{url: storage}))
		s := store{upstream}
		if err := s.commit("first"); err != nil {
			return nil, err
		}
		_, err = s.Get("")
		return s, err
	})
}
