package consensus

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// TestResponsesSurviveTheNextMessage checks that the inbox is not reused before Ready, since a response points into its
// request.
func TestResponsesSurviveTheNextMessage(t *testing.T) {
	l, err := New(Config{
		Self: 3, Founders: []ID{1, 2, 3}, Genesis: []byte("g"),
		HeartbeatInterval: time.Second, ElectionTimeout: 10 * time.Second, Random: rand.New(rand.NewPCG(1, 2)),
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	l.Tick(0)
	l.Ready(new(Output))
	leaders := []ID{1, 2}
	for i, leader := range leaders {
		beat := &pb.Message{Type: pb.MsgHeartbeat.Enum(), To: new(uint64(3)), Term: new(uint64(5 + i))}
		if result := l.Step(leader, appendMessage(nil, beat)); result != Stepped {
			t.Fatalf("the heartbeat of %d has the result %d", leader, result)
		}
	}
	var out Output
	l.Ready(&out)
	var answered []ID
	for _, m := range out.Messages {
		answered = append(answered, m.To)
	}
	if !slices.Equal(answered, leaders) {
		t.Errorf("answers go to %v, want %v", answered, leaders)
	}
}
