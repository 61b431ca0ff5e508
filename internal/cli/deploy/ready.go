package deploy

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/bridge"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// maxLag is how many writes a member may lack and count as current. Under load, it lacks some.
const maxLag = 1000

// mastersView returns the group as its serving master sees it, or nil if the host knows no such.
func (h *host) mastersView() *manage.Group {
	if h.status == nil {
		return nil
	}
	s := cmp.Or(h.status.Master, &h.status.Status)
	if s.Group == nil || s.Group.Role != manage.RoleMaster || s.Waits != "" {
		return nil
	}
	return s.Group
}

// address returns the host's address as a member, or "" in a mesh.
func (h *host) address() string {
	replication := h.config.Broker().Persistence.Replication
	if replication == nil {
		return ""
	}
	return replication.Address
}

// notJoined says why the others cannot rely on a host's broker, or returns "".
func (h *host) notJoined(all []*host) string {
	switch {
	case h.status == nil:
		return "its broker does not answer"
	case h.status.Group != nil && (h.migrated == nil || h.notInGroup() != ""):
		return h.notInGroup()
	case h.migrated != nil:
		return h.notLinkedAgain(all)
	case h.status.Waits != "":
		return h.status.Waits
	}
	for _, peer := range all {
		isLink := func(b manage.Bridge) bool {
			return b.Peer == peer.status.Broker && b.State == bridge.Running.String()
		}
		isExpected := peer != h && peer.status != nil && (h.dials(peer) || peer.dials(h))
		if isExpected && !slices.ContainsFunc(h.status.Bridges, isLink) {
			return "it has no bridge to " + peer.name
		}
	}
	return ""
}

func (h *host) dials(peer *host) bool {
	return bytes.Contains(h.wanted[cluster.HostFile], []byte("//"+cluster.MemberAddress(peer.name)))
}

func (h *host) notInGroup() string {
	own := h.status.Group
	view := h.mastersView()
	if own.Problem != "" || view == nil {
		return cmp.Or(operate.GroupProblem(own), "it knows no master that serves")
	}
	// Just after a restart, the master may still describe the earlier process.
	for _, g := range []*manage.Group{own, view} {
		i := slices.IndexFunc(g.Members, func(m manage.Member) bool { return m.Address == own.Address })
		switch {
		case i < 0:
			return "it is not in the running group; run hopwire members add " + own.Address
		case g.Members[i].Role == manage.RoleJoining || !isCurrent(g.Members[i]):
			trouble, _ := operate.CopyTrouble(g, &g.Members[i])
			return "it " + cmp.Or(trouble, "is catching up")
		}
	}
	for _, voter := range view.Members { // an election needs the links between slaves
		isHeard := func(m manage.Member) bool {
			return m.Address == voter.Address && m.Condition != manage.MemberUnreachable
		}
		if isWorkingVoter(voter) && !slices.ContainsFunc(own.Members, isHeard) {
			return "it does not hear " + voter.Address
		}
	}
	return ""
}

func (h *host) isMaster() bool {
	return h.status != nil && h.status.Group != nil && h.status.Group.Role == manage.RoleMaster
}

// slaveTakesClients reports whether the host's ports for clients are open even while it is a slave.
func (h *host) slaveTakesClients() bool {
	replication := h.config.Broker().Persistence.Replication
	return replication != nil && replication.RelayClients
}

// flaws says what keeps a broker that has joined from serving all its clients, now or after it has
// taken over. Each flaw is a clause, and stays the same text for as long as the flaw lasts.
func (h *host) flaws() (all []string) {
	s := h.status
	if s == nil {
		return nil
	}
	if h.newVersion != "" && s.Version != h.newVersion {
		all = append(all, "runs version "+s.Version+" in place of "+h.newVersion)
	}
	console := h.openedPorts(false)
	for _, port := range h.openedPorts(s.Waits == "" || h.slaveTakesClients()) {
		switch {
		case slices.Contains(h.listening, port):
		case slices.Contains(console, port):
			all = append(all, "runs without its console and metrics on port "+port)
		default:
			all = append(all, "has not opened port "+port)
		}
	}
	// Another program may have the port, so the broker's own account counts too.
	serving := &s.Status
	if s.Master != nil && !h.slaveTakesClients() {
		serving = s.Master // nothing else shows whether a member of this group can open its ports
	}
	for _, line := range serving.ConnectorErrors {
		all = append(all, "lacks a transport connector: "+withoutPosition(line))
	}
	for _, line := range serving.LoginErrors {
		all = append(all, "lets nobody log in: "+withoutPosition(line))
	}
	if s.Group != nil {
		i := slices.IndexFunc(s.Group.Members,
			func(m manage.Member) bool { return m.Address == s.Group.Address })
		if i >= 0 && s.Group.Members[i].ClosedPort {
			all = append(all, "cannot open a transport connector, so it is not ready to take over")
		}
	}
	return all
}

// newFlaws returns the flaws that the host's steps may have caused.
func (h *host) newFlaws() []string { return cluster.Without(h.flaws(), h.before.flaws) }

// withoutPosition drops the line of the file, which changes with any edit above it.
func withoutPosition(line string) string {
	return regexp.MustCompile(`\S+:\d+:\d+: `).ReplaceAllString(line, "")
}

func isCurrent(m manage.Member) bool { return m.Condition == manage.MemberOK && m.Lag <= maxLag }

// isWorkingVoter reports whether a member counts towards Group.SpareVoters.
func isWorkingVoter(m manage.Member) bool {
	return (m.Role == manage.RoleMaster || m.Role == manage.RoleSlave) &&
		m.Condition == manage.MemberOK
}

// whyNeeded says why a group cannot do without a member now, or returns "". view is the master's.
// unready has the members that have not joined by their own account, which may be more recent.
func whyNeeded(view *manage.Group, address string, unready []string) string {
	if view == nil {
		return "its group has no master that serves"
	}
	spare := view.SpareVoters
	votes := false
	var missing []string
	for _, m := range view.Members {
		switch {
		case m.Role == manage.RoleLearner:
			continue
		case m.Address == address:
			votes = true
		case isWorkingVoter(m) && isCurrent(m) && !slices.Contains(unready, m.Address):
			continue
		default:
			missing = append(missing, m.Address)
		}
		if isWorkingVoter(m) {
			spare--
		}
	}
	switch {
	case !votes || spare >= 0:
		return ""
	case len(missing) == 0:
		return "its group has too few voters to keep a majority"
	}
	return "its group would lose its majority, because it cannot rely on " +
		strings.Join(missing, ", ")
}

// restartRank is lower for a host that restarts earlier. A broken broker costs nothing, and may be
// what the change repairs. With the master last, clients move only once.
func (h *host) restartRank(all []*host) int {
	role := ""
	if h.status != nil && h.status.Group != nil {
		role = h.status.Group.Role
	}
	return slices.Index([]bool{h.notJoined(all) != "", role == manage.RoleLearner,
		h.waitsForMaster(), role != manage.RoleMaster, true}, true)
}
