//go:build netsim

// Command go-git mirrors a repository.
package main

import (
	"errors"
	"time"

	"github.com/go-git/go-billy/v6/memfs"
	"github.com/go-git/go-git/v6"
	"github.com/go-git/go-git/v6/plumbing"
	"github.com/go-git/go-git/v6/plumbing/client"
	"github.com/go-git/go-git/v6/plumbing/object"
	"github.com/go-git/go-git/v6/plumbing/transport"
	"github.com/go-git/go-git/v6/storage/memory"

	"github.com/sequitur-kv/sequitur/netsim/program/found/served"
)

const url = "file:///upstream"

type store struct{ upstream *git.Repository }

// network returns go-git client options that resolve the upstream URL to the in-memory repository.
func (s store) network() []client.Option {
	return []client.Option{client.WithLoader(transport.MapLoader{"/upstream": s.upstream.Storer})}
}

// commit adds an empty commit to the upstream repository. The commit gets the same hash again after a restart.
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

// mirror opens the local mirror of the upstream repository, and clones it first if it does not exist.
func (s store) mirror() (*git.Repository, error) {
	repository, err := git.PlainOpen("/mirror")
	if errors.Is(err, git.ErrRepositoryNotExists) {
		return git.PlainClone("/mirror", &git.CloneOptions{URL: url, Bare: true, ClientOptions: s.network()})
	}
	return repository, err
}

// Put creates a branch in the upstream repository, and fetches it into the mirror.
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
	repository, err := s.mirror()
	if err != nil {
		return err
	}
	return repository.Fetch(&git.FetchOptions{ClientOptions: s.network()})
}

// Get checks that the mirror can still read the first commit, which it cloned at startup.
func (s store) Get(string) (string, error) {
	repository, err := s.mirror()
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
		upstream, err := git.Init(memory.NewStorage(), git.WithWorkTree(memfs.New()))
		if err != nil {
			return nil, err
		}
		s := store{upstream}
		if err := s.commit("first"); err != nil {
			return nil, err
		}
		_, err = s.Get("")
		return s, err
	})
}
