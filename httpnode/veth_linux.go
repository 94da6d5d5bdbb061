package httpnode

import (
	"bytes"
	"encoding/binary"
	"slices"
	"syscall"
)

// vethIndexes returns the indexes of the network interfaces that are veth devices, or nil if it cannot list them.
func vethIndexes() (indexes []int) {
	table, err := syscall.NetlinkRIB(syscall.RTM_GETLINK, syscall.AF_UNSPEC)
	if err != nil {
		return nil
	}
	messages, err := syscall.ParseNetlinkMessage(table)
	if err != nil {
		return nil
	}
	for i := range messages {
		m := &messages[i]
		var link syscall.IfInfomsg
		if _, err := binary.Decode(m.Data, binary.NativeEndian, &link); err != nil || m.Header.Type != syscall.RTM_NEWLINK {
			continue
		}
		if attributes, err := syscall.ParseNetlinkRouteAttr(m); err == nil && slices.ContainsFunc(attributes, isVethKind) {
			indexes = append(indexes, int(link.Index))
		}
	}
	return indexes
}

// isVethKind reports whether a describes a veth device. The kind is the first attribute inside IFLA_LINKINFO.
func isVethKind(a syscall.NetlinkRouteAttr) bool {
	return a.Attr.Type == syscall.IFLA_LINKINFO && len(a.Value) > syscall.SizeofRtAttr &&
		bytes.HasPrefix(a.Value[syscall.SizeofRtAttr:], []byte("veth\x00"))
}
