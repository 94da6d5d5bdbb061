//go:build !js && !wasip1

package program

import (
	"fmt"
	"slices"
	"strings"
)

// Paths that exist on every host regardless of its disk, including the temporary and home directories.
const (
	hostsPath  = "etc/hosts"
	lookupPath = "etc/nsswitch.conf"
	serverPath = "etc/resolv.conf"
	nullPath   = "dev/null"
	randomPath = "dev/urandom"
	tempName   = "tmp"
	homeName   = "root"
)

// defaultEnv holds the environment variables that a process has unless Program.Env overrides them.
var defaultEnv = []string{"HOME=/" + homeName, "PATH=/usr/bin:/bin", "USER=root"}

// environment returns the process's environment.
func (p *process) environment() []string {
	all := slices.Clone(p.node.program.Env)
	for _, entry := range defaultEnv {
		name, _, _ := strings.Cut(entry, "=")
		if !slices.ContainsFunc(all, func(other string) bool { return strings.HasPrefix(other, name+"=") }) {
			all = append(all, entry)
		}
	}
	return all
}

// builtinFile returns the default file, such as /etc/hosts, that a simulated host provides at path if its disk has no
// such file. It returns nil if path has no default file.
func (p *process) builtinFile(path string) *inode {
	switch path {
	case hostsPath:
		return newDisklessFile(p.node.hostsFileContent())
	case lookupPath:
		if len(p.node.program.Forward) > 0 {
			return newDisklessFile("hosts: files dns\n")
		}
		return newDisklessFile("hosts: files\n") // without Program.Forward, the simulated DNS server knows no names
	case serverPath:
		return newDisklessFile("nameserver 10.255.255.254\n")
	case nullPath:
		return &inode{fileAttributes: fileAttributes{mode: modeDevice}, device: devNull{}}
	case randomPath:
		return &inode{fileAttributes: fileAttributes{mode: modeDevice}, device: devRandom{process: p}}
	}
	if data, ok := p.node.program.Files[path]; ok {
		return newDisklessFile(data)
	}
	return nil
}

// newDisklessFile returns a file with the given content that is not on any disk.
func newDisklessFile(text string) *inode {
	return &inode{fileAttributes: fileAttributes{mode: modeFile}, data: []byte(text), length: len(text)}
}

// hostsFileContent returns the content of /etc/hosts, which Go's resolver uses to find the nodes.
func (n *Node) hostsFileContent() string {
	var b strings.Builder
	b.WriteString("127.0.0.1 localhost\n")
	for id, name := range n.names {
		fmt.Fprintf(&b, "10.0.0.%d %s\n", id+1, name)
	}
	return b.String()
}
