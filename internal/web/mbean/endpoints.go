package mbean

import (
	"strings"

	"hopwire/internal/manage/operate"
)

// endpoints are the MBeans in the answer to one operate.EndpointQuery.
type endpoints struct {
	connections              []operate.Connection
	subscriptions, producers []Bean
}

// endpoints asks the broker unless the view has the answer.
func (v *View) endpoints(q operate.EndpointQuery) *endpoints {
	if known := v.endpointLists[q]; known != nil {
		return known
	}
	var found *operate.Endpoints
	if v.err == nil {
		found, v.err = v.ops.Endpoints(v.ctx, q)
	}
	if found == nil {
		return &endpoints{}
	}
	e := &endpoints{connections: found.Connections, subscriptions: v.subscriptionsOf(found)}
	for i := range found.Producers {
		p := &found.Producers[i]
		e.producers = append(e.producers, Bean{v.producerName(p), producerClass, p})
	}
	if v.endpointLists == nil {
		v.endpointLists = map[operate.EndpointQuery]*endpoints{}
	}
	v.endpointLists[q] = e
	return e
}

// subscriptionsOf returns one MBean for each durable subscription, and for each other consumer.
func (v *View) subscriptionsOf(found *operate.Endpoints) (beans []Bean) {
	connections := map[string]*operate.Connection{}
	for i := range found.Connections {
		connections[found.Connections[i].ID] = &found.Connections[i]
	}
	online := map[[2]string]subscription{}
	for _, c := range found.Consumers {
		connectionID, _, _ := splitID(c.ID)
		s := subscription{v: v, Consumer: c, active: true, connection: connections[connectionID]}
		if c.Subscription == "" {
			beans = append(beans, s.bean())
		} else {
			online[[2]string{c.ClientID, c.Subscription}] = s
		}
	}
	for i := range found.Durables {
		d := &found.Durables[i]
		s := online[[2]string{d.Key.ClientID, d.Key.Name}]
		s.v, s.durable, s.active = v, d, d.InUse
		s.ClientID, s.Subscription = d.Key.ClientID, d.Key.Name
		s.Destination, s.Selector, s.NoLocal = d.Destination.String(), d.Selector, d.NoLocal
		s.Unacknowledged = d.InFlight
		s.Pending = d.Size - d.InFlight
		s.Acknowledged = d.Dequeued
		s.Dispatched = d.Dispatched // the consumer's own count ends with its connection
		beans = append(beans, s.bean())
	}
	return beans
}

func (e *endpoints) producersThat(keep func(*operate.Producer) bool) (beans []Bean) {
	for _, b := range e.producers {
		if keep(b.state.(*operate.Producer)) {
			beans = append(beans, b)
		}
	}
	return beans
}

// endpointQuery returns the query for the consumers or producers that a pattern matches. idKey is
// consumerId or producerId. Without a single client and id, the query is for all.
func endpointQuery(pattern ObjectName, idKey string) operate.EndpointQuery {
	clientID, id := pattern.literal("clientId"), pattern.literal(idKey)
	if clientID == "" || id == "" {
		return operate.EndpointQuery{}
	}
	if name, isDurable := strings.CutPrefix(id, durablePrefix+clientID+"_"); isDurable {
		return operate.EndpointQuery{ClientID: clientID, Part: operate.OneDurable,
			Subscription: strings.TrimSuffix(name, ")")}
	}
	_, session, value := splitID(strings.ReplaceAll(id, "_", ":"))
	return operate.EndpointQuery{ClientID: clientID, Part: operate.OneEndpoint, Session: session,
		Value: value}
}

// literal returns the value of a key, in which only underscores still stand for other characters.
// It returns "" if the pattern lacks the key or has a wildcard in its value.
func (n ObjectName) literal(key string) string {
	value, _ := n.lookup(key)
	if hasWildcard(value) || strings.Contains(value, "&") { // & may begin an escape or be itself
		return ""
	}
	return value
}
