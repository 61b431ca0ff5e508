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
		"Qpid JMS gets a MapMessage or StreamMessage of another protocol as an ObjectMessage, and STOMP",
		"gets an AMQP sender's message id with the prefix ID:, both as from ActiveMQ. For consumers that",
		"expect the original class or id, set transport.activeMQMapping=false on their connector.",
		"Connectors that do not set it: " + listOf(names, maxListed) + "."}, "\n"))
}

// noteSessionExpiry names the connectors on which a library that falls back to MQTT 3.1.1 with
// ActiveMQ now speaks MQTT 5.
func (r *Report) noteSessionExpiry() {
	names := r.connectors(func(*config.Broker, *config.Transport) bool { return true },
		"mqtt", "ws", "wss", "auto")
	if len(names) == 0 {
		return
	}
	r.Notes = append(r.Notes, strings.Join([]string{
		"MQTT 5 is accepted, where ActiveMQ makes a library such as gmqtt fall back to 3.1.1. A session",
		"of MQTT 5 ends with its connection unless the client sets a session expiry interval. Set one",
		"in clients that rely on clean_session=False. Connectors: " + listOf(names, maxListed) + "."},
		"\n"))
}

// noteForeignPages names the WebSocket connectors that refuse pages of other hosts, although the
// broker may admit their clients without a password.
func (r *Report) noteForeignPages() {
	names := r.connectors(func(b *config.Broker, t *config.Transport) bool {
		_, isSet := optionOf(t, originsOption)
		return !isSet && !checksEveryPassword(b)
	}, "ws", "wss")
	if len(names) == 0 {
		return
	}
	r.Notes = append(r.Notes, strings.Join([]string{
		"A web page of another host is refused unless it logs in with a password; ActiveMQ admits it.",
		"Give such pages a login, or list their sites in the uri's option " + originsOption + ".",
		"Connectors that do not set it: " + listOf(names, maxListed) + "."}, "\n"))
}

// checksEveryPassword reports whether the file alone shows that each client needs a password.
func checksEveryPassword(b *config.Broker) bool { return b.Auth != nil && !b.Auth.Anonymous }

// optionOf returns an option of a connector's URI, with or without the prefix "transport.".
func optionOf(t *config.Transport, name string) (value string, isSet bool) {
	for _, o := range t.URI.Options {
		if strings.TrimPrefix(o.Name, "transport.") == name {
			return o.Value, true
		}
	}
	return "", false
}

// connectorsWithout names the connectors that have one of some schemes, and leave an option unset.
func (r *Report) connectorsWithout(option string, schemes ...string) []string {
	return r.connectors(func(_ *config.Broker, t *config.Transport) bool {
		_, isSet := optionOf(t, option)
		return !isSet
	}, schemes...)
}

// connectors names the connectors that have one of some schemes, and that selects accepts.
func (r *Report) connectors(selects func(*config.Broker, *config.Transport) bool,
	schemes ...string) (names []string) {
	for _, n := range r.network.Nodes {
		for _, t := range Opened(n.Broker) {
			if hasScheme(t, schemes) && selects(n.Broker, t) && !slices.Contains(names, t.Name) {
				names = append(names, t.Name)
			}
		}
	}
	return names
}
