package configcheck

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/setup/topology"
)

// noteMixedNetwork says what a link to ActiveMQ lacks. It is a note and no
// finding, because a file does not show which program its peers run, or will run.
func (r *Report) noteMixedNetwork() {
	var unknown []string
	for _, u := range r.network.Unresolved {
		if !slices.Contains(unknown, u.URI.String()) {
			unknown = append(unknown, u.URI.String())
		}
	}
	if len(unknown)+len(r.network.Bridges) == 0 {
		return
	}
	note := []string{
		"In a mixed network, these work only between Hopwire brokers:",
		"network-wide retained messages, MQTT client ids and sessions, shared subscriptions as one",
		"group, and the return of forwarded jobs to an idle worker.",
		"The files do not show which brokers run ActiveMQ."}
	if len(unknown) > 0 {
		note = append(note, "Peers without a file here: "+listOf(unknown, maxListed)+".")
	}
	if slices.ContainsFunc(r.network.Nodes, hasCopyRule) {
		note = append(note, "ActiveMQ copies a message again if it has the",
			"same mirror, or the same composite that keeps the original.")
	}
	var serving []string
	for _, n := range r.network.Nodes {
		if slices.ContainsFunc(Opened(n.Broker), isMQTT) {
			serving = append(serving, n.Name)
		}
	}
	if len(serving) > 0 {
		note = append(note, fmt.Sprintf("Brokers that serve MQTT: %s.", listOf(serving, maxListed)),
			"Do not let a load balancer move MQTT clients to or from ActiveMQ.")
	}
	r.Notes = append(r.Notes, strings.Join(note, "\n"))
}

func hasCopyRule(n *topology.Node) bool { return len(copyRules(n)) > 0 }

func isMQTT(t *config.Transport) bool { return strings.HasPrefix(t.URI.Scheme, "mqtt") }
