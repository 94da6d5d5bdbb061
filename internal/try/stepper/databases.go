package stepper

import (
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// A session has the methods of the sessions of package outside that are not part of its API.
type session interface {
	VisitEnumerations(visit func(table, column string, values []string)) error
	DelayCommit(statement string) (commit func() error)
}

// sessions connects to the real servers.
func (s *Simulation) sessions() (all []session, err error) {
	for id := range netsim.NodeID(s.Len()) {
		if g, ok := s.Node(id).(*program.Gateway); ok {
			if err := g.Connect(); err != nil {
				return nil, err
			}
			all = append(all, g.Session().(session))
		}
	}
	return all, nil
}

// An Enumeration is a column that an enum type or a CHECK constraint limits to a list of strings.
type Enumeration struct {
	Table, Column string
	Values        []string
}

// Enumerations returns the enumerations in the SQL databases. After an error, it returns those found so far.
func (s *Simulation) Enumerations() (all []Enumeration, err error) {
	sessions, err := s.sessions()
	for _, one := range sessions {
		err := one.VisitEnumerations(func(table, column string, values []string) { all = append(all, Enumeration{table, column, values}) })
		if err != nil {
			return all, err
		}
	}
	return all, err
}

// DelayCommit delays the implicit commit of the next execution of a prepared statement on Postgres, until the caller
// has called commit and sent an empty message to the gateway. It does nothing if statement is empty.
func (s *Simulation) DelayCommit(statement string) (commit func() error, err error) {
	var sessions []session
	if statement != "" {
		sessions, err = s.sessions()
	}
	for _, one := range sessions {
		if commit := one.DelayCommit(statement); commit != nil {
			return commit, nil
		}
	}
	return func() error { return nil }, err
}
