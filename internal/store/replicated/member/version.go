package member

import "fmt"

// oldestMinor is the minor number of the oldest release, 0.10.0, with which a member forms a group.
const oldestMinor = 10

// isTooOld reports whether a version is that of a release before oldestMinor.
func isTooOld(version string) bool {
	var minor int
	_, err := fmt.Sscanf(version, "0.%d.", &minor)
	return err == nil && minor < oldestMinor
}

// shutsOut notes the version that a member has reported, and reports whether that is too old. Such
// a member counts as unreachable, and no message of raft is exchanged with it.
func (m *Member) shutsOut(address, version string) bool {
	if !isTooOld(version) {
		delete(m.tooOld, address)
		return false
	}
	delete(m.peers, address)
	if len(m.tooOld) < maxPeers {
		m.tooOld[address] = version
	}
	return true
}

// versionFault returns Info.Fault for a member that is shut out, and otherwise "".
func (m *Member) versionFault(address string) string {
	version := m.tooOld[address]
	if version == "" {
		return ""
	}
	return fmt.Sprintf("it runs Hopwire %.20s, which is too old; upgrade the group to 0.10.0 first,"+
		" or stop all members and upgrade them together", version)
}
