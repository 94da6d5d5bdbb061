//go:build !js && !wasip1

package program

import (
	"fmt"
	"slices"
	"strings"
)

// What every machine has, whatever its disk holds: these files, and a directory for others that are soon forgotten.
const (
	hostsPath  = "etc/hosts"
	lookupPath = "etc/nsswitch.conf"
	serverPath = "etc/resolv.conf"
	nullPath   = "dev/null"
	randomPath = "dev/urandom"
	tempName   = "tmp"
	homeName   = "root"
)

// defaultEnv is what every process has in its environment, unless it is given something else.
var defaultEnv = []string{"HOME=/" + homeName, "PATH=/usr/bin:/bin", "USER=root"}

// environment is that of a process.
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

// builtinFile is what every machine has at a path where its disk has nothing.
func (p *process) builtinFile(path string) *inode {
	switch path {
	case hostsPath:
		return staticFile(p.node.hosts())
	case lookupPath:
		if len(p.node.program.Forward) > 0 {
			return staticFile("hosts: files dns\n")
		}
		return staticFile("hosts: files\n") // nobody else knows addresses
	case serverPath:
		return staticFile("nameserver 10.255.255.254\n")
	case nullPath:
		return &inode{attributes: attributes{mode: modeDevice}, device: devNull{}}
	case randomPath:
		return &inode{attributes: attributes{mode: modeDevice}, device: devRandom{process: p}}
	}
	if data, ok := p.node.program.Files[path]; ok {
		return staticFile(data)
	}
	return nil
}

// staticFile is a file that is on no disk.
func staticFile(text string) *inode {
	return &inode{attributes: attributes{mode: modeFile}, data: []byte(text), length: len(text)}
}

// hosts is the text of /etc/hosts, where Go's resolver finds the nodes.
func (n *Node) hosts() string {
	var b strings.Builder
	b.WriteString("127.0.0.1 localhost\n")
	for id, name := range n.names {
		fmt.Fprintf(&b, "10.0.0.%d %s\n", id+1, name)
	}
	return b.String()
}
