package core

// ShardLeader returns the address of the member to which this node passes the commands of its shard, which is its own
// if it leads the shard's log. It returns "" if the node serves no shard, or knows no available leader.
func (m *Machine) ShardLeader() string {
	l := m.logs.Open()
	switch {
	case l == nil:
		return ""
	case l.IsLeader():
		return m.config.Address
	}
	if member := m.configuration.MemberOf(l.AvailableLeader()); member >= 0 {
		return m.configuration.Members[member].Address
	}
	return ""
}
