package session

import (
	"fmt"
	"slices"
)

// faultyVersion is a range of ActiveMQ's versions in which all advisories share the context that
// evaluates their filters. A duplex bridge can then drop the advisory of a new consumer.
type faultyVersion struct{ major, minor, firstPatch, lastPatch int }

var faultyVersions = []faultyVersion{{5, 19, 8, 10}, {6, 2, 7, 9}, {6, 3, 0, 2}}

// losesAdvisories reports whether a version of ActiveMQ is one of faultyVersions.
func losesAdvisories(version string) bool {
	var major, minor, patch int
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch); err != nil {
		return false
	}
	return slices.ContainsFunc(faultyVersions, func(v faultyVersion) bool {
		return major == v.major && minor == v.minor && patch >= v.firstPatch && patch <= v.lastPatch
	})
}

// warnOfLostAdvisories warns of a duplex link with such a version, once for each peer.
func (s *Session) warnOfLostAdvisories() {
	const maxWarnings = 1000 // The peers choose their names.
	g, version := s.group, s.hello.ActiveMQVersion
	isWarned := g.warnedOfVersion[s.peer.Name] || len(g.warnedOfVersion) >= maxWarnings
	if !s.duplex || isWarned || !losesAdvisories(version) {
		return
	}
	if g.warnedOfVersion == nil {
		g.warnedOfVersion = map[string]bool{}
	}
	g.warnedOfVersion[s.peer.Name] = true
	s.emit(Event{Kind: FaultyPeer, Text: fmt.Sprintf("ActiveMQ %.20s sometimes fails to advertise a"+
		" consumer on a duplex bridge, and that consumer then misses this broker's messages; upgrade the"+
		" peer to 6.3.3, or use a one-way connector in each direction", version)})
}
