package operate

import (
	"cmp"
	"fmt"
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// This file has the checks of a broker's status. HealthOf and FindingsOf both read their results.
// A result without a Severity concerns only the health.

// startChecks also apply to a broker that waits to start.
var startChecks = []func(*manage.Status) []Finding{checkGroup, checkStart, checkFiles}

// runningChecks apply to a broker that has started.
var runningChecks = []func(*manage.Status) []Finding{checkSpace, checkStore, checkTempStore,
	checkUnreadable, checkLogins, checkListeners, checkConnectors, checkOrphans, checkLimits,
	bridgeFindings, clockFindings, branchFindings}

func check(s *manage.Status) (all []Finding) {
	checks := startChecks
	if s.Waits == "" {
		checks = slices.Concat(startChecks, runningChecks)
	}
	for _, c := range checks {
		all = append(all, c(s)...)
	}
	return all
}

// critical returns a critical finding that is also a problem of the health.
func critical(part, text string) Finding {
	return Finding{Severity: manage.Critical, Part: part, Text: text, healthProblem: text}
}

func checkGroup(s *manage.Status) (all []Finding) {
	if s.Group == nil {
		return nil
	}
	for _, p := range groupProblems(s) {
		all = append(all, critical(p.Part, p.Text))
	}
	for _, f := range groupFindings(s.Group) {
		f.healthWarning = f.Text
		all = append(all, f)
	}
	return all
}

func checkStart(s *manage.Status) []Finding {
	// A member knows whether it has a master, and checkGroup says so.
	isMember := s.Group != nil && (s.WaitKind == manage.WaitsForMaster || len(groupProblems(s)) > 0)
	if s.Waits == "" || isMember {
		return nil
	}
	return []Finding{critical("broker", "it has not started: "+s.Waits)}
}

func checkFiles(s *manage.Status) (all []Finding) {
	for _, line := range s.Warnings {
		f := fileFinding(s, line)
		if s.Waits != "" { // A slave has no findings in its place.
			f.healthWarning = line
		}
		all = append(all, f)
	}
	return append(all, editedFindings(s)...)
}

// isAtLimit reports whether a row of the limits already says that something is full.
func isAtLimit(s *manage.Status, reason message.Reason) bool {
	return slices.ContainsFunc(limitFindings(s.Limits), func(f Finding) bool {
		return f.Severity == manage.Critical && f.Reason == string(reason)
	})
}

func checkLimits(s *manage.Status) []Finding { return limitFindings(s.Limits) }

func checkSpace(s *manage.Status) []Finding {
	if !isStoreFull(s) {
		return nil
	}
	fix := message.StoreFull.Releases()
	f := Finding{Part: "store", Reason: string(message.StoreFull), Text: "the store is full",
		Fix: fix, healthProblem: "it is full; " + fix}
	// A database or a group can be full without a known size.
	if s.Persistent && !isAtLimit(s, message.StoreFull) {
		f.Severity = manage.Critical
	}
	return []Finding{f}
}

func checkStore(s *manage.Status) (all []Finding) {
	if s.StoreUnavailable != "" && s.Group == nil {
		all = append(all,
			critical("store", manage.StoreNoun(s.Database)+" is unavailable: "+s.StoreUnavailable))
	}
	if problem := DiskProblem(s); problem != "" {
		f := critical("store", problem)
		f.Reason = string(message.DiskStalled)
		f.Fix = message.DiskStalled.Releases()
		all = append(all, f)
	}
	if damage := StoreDamage(s); damage != "" {
		all = append(all, Finding{Severity: manage.Critical, Part: "store",
			Reason: string(message.Unreadable), Text: damageText, Fix: damageFix, healthProblem: damage})
	}
	if line := slowStoreWarning(s); line != "" {
		f := Finding{Severity: manage.Warning, Part: "store", Text: line, healthWarning: line}
		if s.Group == nil && s.Database == "" {
			f.Fix = "find out what else uses that disk, or move the store to a faster one"
		}
		all = append(all, f)
	}
	return all
}

func checkTempStore(s *manage.Status) []Finding {
	if !s.TempFull {
		return nil
	}
	f := critical("store", "the temp store is full; "+message.TempFull.Releases())
	if isAtLimit(s, message.TempFull) { // It has no row if it shares its disk with the store.
		f.Severity = ""
	}
	return []Finding{f}
}

func checkUnreadable(s *manage.Status) (all []Finding) {
	for i := range s.Destinations {
		if d := &s.Destinations[i]; slices.Contains(d.Waits, string(message.Unreadable)) {
			all = append(all, critical("store", d.Name+" has unreadable messages; see hopwire explain"))
		}
	}
	return all
}

func checkLogins(s *manage.Status) (all []Finding) {
	for _, line := range s.LoginErrors {
		all = append(all, critical("login", line))
	}
	return all
}

func checkListeners(s *manage.Status) (all []Finding) {
	for _, line := range s.ConnectorErrors {
		all = append(all, critical("listener", line))
	}
	if len(s.Connectors) == 0 {
		all = append(all,
			critical("listener", "there is no transport connector, so no client can connect"))
	}
	return all
}

// checkConnectors finds the network connectors that are down. A bridge that an operator has stopped
// is no problem, and neither is one that the peer has to open. bridgeFindings has their findings.
func checkConnectors(s *manage.Status) (all []Finding) {
	for i := range s.Bridges {
		var problem string
		switch b := &s.Bridges[i]; {
		case b.Accepted, b.State == bridge.Running.String(), b.State == manage.Discovering:
			continue
		case b.State == bridge.Stopped.String() && !slices.ContainsFunc(b.Reasons, gaveUp):
			continue
		case b.RetiredPeer != "":
			problem = fmt.Sprintf("%s to %s is %s: %s; %s", b.Name, b.URI, b.State, b.Error,
				manage.RetiredPeerAdvice(b.RetiredPeer))
		default:
			problem = fmt.Sprintf("%s to %s is %s: %s", b.Name, cmp.Or(b.Peer, b.URI), b.State,
				cmp.Or(b.Error, b.Unseen, "not connected yet"))
		}
		all = append(all, Finding{Part: "bridge", healthProblem: problem})
	}
	return all
}

// checkOrphans concerns only the health, because each such subscription has a finding of its own.
func checkOrphans(s *manage.Status) (all []Finding) {
	for i := range s.Subscriptions {
		if x := &s.Subscriptions[i]; x.Orphaned != "" && isConnected(s, x.Peer) {
			all = append(all, Finding{Part: "bridge", healthProblem: fmt.Sprintf("no bridge forwards the"+
				" %s for %s in durable subscription %s of client %s: %s; forward them with hopwire"+
				" adopt-durable CLIENT NAME, or delete them with hopwire remove-durable CLIENT NAME",
				plural.Of(x.Size, "message"), x.Peer, x.Name, x.ClientID, x.Orphaned)})
		}
	}
	return all
}
