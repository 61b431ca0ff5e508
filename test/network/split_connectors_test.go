package network

import (
	"fmt"
	"testing"
)

// splitMesh is a mesh of three in which each pair of brokers has one connector for queues and one
// for topics, as is common with ActiveMQ.
type splitMesh struct {
	story
	arrow, ttl  string
	topicsFirst bool
}

// eachSplitMesh runs a test for each kind of connector, and for both orders in which they link.
func eachSplitMesh(t *testing.T, test func(*testing.T, *splitMesh)) {
	t.Parallel()
	for _, arrow := range []string{"->", "="} {
		for _, ttl := range []string{"", "ttl=1"} {
			for _, topicsFirst := range []bool{false, true} {
				t.Run(fmt.Sprint(arrow, ttl, ",topicsFirst=", topicsFirst), func(t *testing.T) {
					s := &splitMesh{arrow: arrow, ttl: ttl, topicsFirst: topicsFirst}
					s.add("broker a; broker b; broker c")
					test(t, s)
				})
			}
		}
	}
}

func (s *splitMesh) link(name, excluded string) {
	pairs := []string{"ab", "ac", "bc"}
	if s.arrow == "->" {
		pairs = append(pairs, "ba", "ca", "cb")
	}
	for _, p := range pairs {
		s.add("link %c%s%c name=%s-%s excluded=(%s) %s", p[0], s.arrow, p[1], name, p, excluded, s.ttl)
	}
	s.add("run 1s")
}

func (s *splitMesh) linkQueues() { s.link("queues", "topic://>") }
func (s *splitMesh) linkTopics() { s.link("topics", "queue://>,topic://local.>") }

func (s *splitMesh) linkBoth() {
	if s.topicsFirst {
		s.linkTopics()
		s.linkQueues()
	} else {
		s.linkQueues()
		s.linkTopics()
	}
}

func TestABacklogIsCopiedOverTheConnectorForTopics(t *testing.T) {
	eachSplitMesh(t, func(t *testing.T, s *splitMesh) {
		s.linkBoth()
		s.add("sub a topic://T as C durable=s; run 2s; close C; send a topic://T n=10; run 1s")
		s.add("sub b topic://T as C durable=s; run 1m; got C")
		s.prints(t, "C got 10: m0-m9\n")
	})
}

func TestAMovedSubscriptionTakesItsBacklogOverTheConnectorForTopics(t *testing.T) {
	eachSplitMesh(t, func(t *testing.T, s *splitMesh) {
		s.linkBoth()
		s.add("sub a topic://T as C durable=s failover ack=manual prefetch=1; run 2s")
		s.add("send a topic://T n=5; run 1s; crash a; failover C b; run 1s; start a; run 1m")
		for range 6 {
			s.add("ack C; run 1s")
		}
		s.add("unique; redelivered C") // the client had not acknowledged m0
		s.prints(t, "5 sent, all together got 6, 5 different\nC got 1 redelivered: m0\n")
	})
}

func TestABacklogWaitsForAConnectorForTopicsThatLinksLate(t *testing.T) {
	eachSplitMesh(t, func(t *testing.T, s *splitMesh) {
		s.linkQueues()
		s.add("sub a topic://T as Moves durable=s failover ack=manual prefetch=1")
		s.add("sub a topic://U as Restarts durable=s; run 2s; close Restarts")
		s.add("send a topic://T n=3; send a topic://U n=5; run 1s")
		s.add("failover Moves b; sub b topic://U as Restarts durable=s; run 1m")
		s.linkTopics()
		s.add("run 1m; ack Moves; run 1s; ack Moves; run 1s; ack Moves; run 1s; got Restarts; unique")
		s.prints(t, "Restarts got 5: m3-m7\n8 sent, all together got 9, 8 different\n")
	})
}

func TestADeviceKeepsItsSessionUnlessBothConnectorsExcludeItsFilter(t *testing.T) {
	eachSplitMesh(t, func(t *testing.T, s *splitMesh) {
		s.linkBoth()
		s.add("connect a as P clean; connect a as D; filter D cmd; connect a as E; filter E local/#")
		s.add("run 1s; disconnect E")
		for i, to := range []string{"b", "c", "a", "c", "b"} {
			s.add("disconnect D; run 1s; publish P cmd n=3; run 1s")
			s.add("connect %s as D; filter D cmd; run 10s; heard D", to)
			s.prints(t, fmt.Sprintf("D heard p%d-p%d\n", 3*i, 3*i+2))
		}
		s.add("publish P local/x; run 1s; connect b as E; filter E local/#; run 10s; heard E")
		s.add("connect a as E; run 10s; heard E")
		s.prints(t, "E heard nothing\nE heard p15\n")
	})
}
