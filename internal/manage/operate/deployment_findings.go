package operate

import (
	"fmt"

	"hopwire/internal/manage"
)

// This file finds the hosts that do not run the newest deployment of their cluster.

const (
	deployFix = "run hopwire deploy DIR for all hosts; if the last deployment has failed, hopwire" +
		" deploy --rollback DIR takes it back"
	editedFix = "take the edit into the cluster's directory with hopwire deploy --fetch DIR, and" +
		" then deploy; or discard the edit with hopwire deploy --overwrite DIR"
)

// deployedHost is a broker or a member that reports a deployment.
type deployedHost struct {
	name string
	*manage.Deployment
}

// outdatedHosts calls found for each host that is behind another host of its cluster. The text is a
// clause without its subject.
func outdatedHosts(hosts []deployedHost, found func(name, text string)) {
	newest := map[string]deployedHost{} // by cluster
	for _, h := range hosts {
		other, isKnown := newest[h.Cluster]
		if !isKnown || h.Number > other.Number || (h.Number == other.Number && h.TimeMs > other.TimeMs) {
			newest[h.Cluster] = h
		}
	}
	for _, h := range hosts {
		switch other := newest[h.Cluster]; {
		case h.ID == other.ID:
		case h.Number == other.Number:
			found(h.name, fmt.Sprintf("runs a different deployment %d than %s", h.Number, other.name))
		default:
			found(h.name, fmt.Sprintf("runs deployment %d, but %s runs deployment %d", h.Number,
				other.name, other.Number))
		}
	}
}

func editedText(d *manage.Deployment) string {
	return fmt.Sprintf("has files that have changed since deployment %d", d.Number)
}

// memberDeploymentFindings is a part of MemberFindings.
func memberDeploymentFindings(g *manage.Group) (all []Finding) {
	var hosts []deployedHost
	for i := range g.Members {
		m := &g.Members[i]
		if m.Deployment == nil {
			continue
		}
		hosts = append(hosts, deployedHost{m.Address, m.Deployment})
		if m.Deployment.Edited {
			all = append(all, Finding{Text: m.Address + " " + editedText(m.Deployment), Fix: editedFix})
		}
	}
	outdatedHosts(hosts, func(address, text string) {
		all = append(all, Finding{Text: address + " " + text, Fix: deployFix})
	})
	return all
}

// editedFindings is for a broker outside a replicated group, whose members have their own findings.
func editedFindings(s *manage.Status) []Finding {
	if s.Group != nil || s.Deployment == nil || !s.Deployment.Edited {
		return nil
	}
	return []Finding{{Severity: manage.Warning, Part: "broker",
		Text: "this host " + editedText(s.Deployment), Fix: editedFix}}
}

// meshDeploymentFindings compares the brokers of a map.
func meshDeploymentFindings(m *Map) (all []Finding) {
	var hosts []deployedHost
	for _, b := range m.Brokers {
		if b.Report != nil && b.Report.Deployment != nil {
			hosts = append(hosts, deployedHost{b.Name, b.Report.Deployment})
		}
	}
	outdatedHosts(hosts, func(name, text string) {
		all = append(all, Finding{Severity: manage.Warning, Broker: name, Part: "broker",
			Text: "this host " + text, Fix: deployFix})
	})
	return all
}
