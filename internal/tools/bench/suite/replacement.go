package suite

import (
	"errors"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// The data of the row "replace".
const (
	replacedKeys   = 200_000
	largeValueSize = 1000
)

// measureReplacement starts an empty node in another region than the two other replicas. It returns the seconds until
// that node has all data, and the percentage of the link that the keys and values alone would fill in that time.
func measureReplacement(sys *systemUnderTest) ([]float64, error) {
	keys := newKeyspace(sys.scaled(replacedKeys))
	keys.valueSize = largeValueSize
	replace := replaceNode
	if sys.column == colEtcd {
		replace = replaceEtcdMember
	}
	took, err := replace(sys, keys)
	return []float64{took.Seconds(), 100 * keys.sizeOfKeys(0, len(keys.writes)) / regionLink.Rate / took.Seconds()}, err
}

func replaceNode(sys *systemUnderTest, keys *keyspace) (time.Duration, error) {
	const far = 2
	s, _, err := sys.startPopulatedCluster(keys, true, 0, 0, 1)
	if err != nil {
		return 0, err
	}
	if err := s.wipe(far); err != nil {
		return 0, err
	}
	s.network.Connect(regionLink)
	begin := time.Now()
	if err := s.start(far); err != nil {
		return 0, err
	}
	if err := s.waitForKeys(len(keys.writes)); err != nil {
		return 0, err
	}
	took := time.Since(begin)
	return took, s.checkValues(far, keys)
}

// replaceEtcdMember adds a third member to a cluster of two, which is the second half of etcd's procedure.
func replaceEtcdMember(sys *systemUnderTest, keys *keyspace) (time.Duration, error) {
	const far = 2
	all, err := sys.newEtcdMembers()
	network := sys.newRelayNetwork()
	for i := 0; i < len(all) && err == nil; i++ {
		all[i].AdvertisedPeerAddress, err = network.AddServer(all[i].PeerAddress, i/far)
	}
	if err != nil {
		return 0, err
	}
	members, err := sys.startEtcdMembers(all[:far])
	if err != nil {
		return 0, err
	}
	leader := members[0]
	if err := writeAllKeysToEtcd(leader, keys); err != nil {
		return 0, err
	}
	// etcd refuses a new member until the others have been connected for five seconds.
	if err := waitUntilNil(sys.ctx, func() error { return leader.AddMember(sys.ctx, all[far].AdvertisedPeerAddress) }); err != nil {
		return 0, err
	}
	network.Connect(regionLink)
	all[far].Joins = true
	begin := time.Now()
	if err := sys.startEtcdMember(all, far); err != nil {
		return 0, err
	}
	member, err := sys.connectToEtcd(all[far].ClientAddress)
	if err != nil {
		return 0, err
	}
	err = waitUntilNil(sys.ctx, func() error {
		if last, err := member.get(lastEtcdKey, true); last.Value != plainValue {
			return errors.Join(errors.New("the new member lacks the last write"), err)
		}
		return nil
	})
	return time.Since(begin), err
}

// lastEtcdKey is written after all others. Members apply writes in order, so one that has it has all.
const lastEtcdKey = "last"

func writeAllKeysToEtcd(leader etcdConnection, keys *keyspace) error {
	err := load.Concurrently(durableClients, func(i int) (err error) {
		for key := i; key < len(keys.writes) && err == nil; key += durableClients {
			err = leader.put(keyName(key), keys.value(key, 0))
		}
		return err
	})
	if err != nil {
		return err
	}
	return leader.put(lastEtcdKey, plainValue)
}
