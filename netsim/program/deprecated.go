//go:build !js && !wasip1

package program

import "time"

// Path is the former name of ExecutionPath.
//
// Deprecated: use ExecutionPath.
type Path = ExecutionPath

// Visit is the former name of InterruptionPointVisit.
//
// Deprecated: use InterruptionPointVisit.
type Visit = InterruptionPointVisit

// Held is the former name of RecordedDelay.
//
// Deprecated: use RecordedDelay.
type Held = RecordedDelay

// Disk is the former name of FileSystemModel.
//
// Deprecated: use FileSystemModel.
type Disk = FileSystemModel

// Kind is the former name of SegmentKind.
//
// Deprecated: use SegmentKind.
type Kind = SegmentKind

// Link is the former name of ServerLink.
//
// Deprecated: use ServerLink.
type Link = ServerLink

// Reply is the former name of ServerOutput.
//
// Deprecated: use ServerOutput.
type Reply = ServerOutput

// Session is the former name of ServerSession.
//
// Deprecated: use ServerSession.
type Session = ServerSession

// Tree is the former name of FileTree.
//
// Deprecated: use FileTree.
type Tree = FileTree

// With is the former name of WithFiles.
//
// Deprecated: use WithFiles.
func (t *FileTree) With(files map[string]string) *FileTree {
	return t.WithFiles(files)
}

// Missed is the former name of DialedPortsWithoutListener.
//
// Deprecated: use DialedPortsWithoutListener.
func (n *Node) Missed() []int {
	return n.DialedPortsWithoutListener()
}

// Ports is the former name of ListeningPorts.
//
// Deprecated: use ListeningPorts.
func (n *Node) Ports() []int {
	return n.ListeningPorts()
}

// Ended is the former name of HasExited.
//
// Deprecated: use HasExited.
func (n *Node) Ended() bool {
	return n.HasExited()
}

// Stacks is the former name of GoroutineStacks.
//
// Deprecated: use GoroutineStacks.
func (n *Node) Stacks() string {
	return n.GoroutineStacks()
}

// Writes is the former name of HasOpenedFileForWriting.
//
// Deprecated: use HasOpenedFileForWriting.
func (p *Program) Writes() bool {
	return p.HasOpenedFileForWriting()
}

// Compiling is the former name of CompileTime.
//
// Deprecated: use CompileTime.
func (p *Program) Compiling() time.Duration {
	return p.CompileTime()
}
