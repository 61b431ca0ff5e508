package configcheck

import (
	"slices"
	"strings"

	"hopwire/internal/config"
)

// noteMapping names the connectors on which the option activeMQMapping would change what consumers
// get. It is a note and no finding, because a file does not show what its clients rely on.
func (r *Report) noteMapping() {
	names := r.connectorsWithout("activeMQMapping", "stomp", "amqp", "ws", "wss", "auto")
	if len(names) == 0 {
		return
	}
	r.Notes = append(r.Notes, strings.Join([]string{
		"Qpid JMS gets a MapMessage or StreamMessage of another protocol as such, where ActiveMQ",
		"gives it an ObjectMessage. STOMP gets an AMQP sender's message id without the prefix ID:.",
		"If consumers rely on ActiveMQ's form, set transport.activeMQMapping=true on their connector.",
		"Connectors that do not set it: " + listOf(names, maxListed) + "."}, "\n"))
}

// connectorsWithout names the connectors that have one of some schemes, and leave an option unset.
func (r *Report) connectorsWithout(option string, schemes ...string) (names []string) {
	for _, n := range r.network.Nodes {
		for _, t := range Opened(n.Broker) {
			scheme, _, _ := strings.Cut(t.URI.Scheme, "+")
			serves := slices.Contains(schemes, scheme) && !t.URI.OnlyOpenWire()
			isSet := slices.ContainsFunc(t.URI.Options, func(o config.Option) bool {
				return strings.TrimPrefix(o.Name, "transport.") == option
			})
			if serves && !isSet && !slices.Contains(names, t.Name) {
				names = append(names, t.Name)
			}
		}
	}
	return names
}
