package client

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hopwire/openwire"
)

// Destination is a queue or topic, temporary or not.
type Destination = openwire.Destination

// Queue returns the queue with this name. The name may be a comma-separated list and, for
// consumers, a pattern such as "A.*" or "A.>".
func Queue(name string) *Destination {
	return &Destination{Type: openwire.TypeQueue, PhysicalName: name}
}

// Topic returns the topic with this name. The name may be a comma-separated list and, for
// consumers, a pattern such as "A.*" or "A.>".
func Topic(name string) *Destination {
	return &Destination{Type: openwire.TypeTopic, PhysicalName: name}
}

type prefix struct {
	prefix string
	kind   byte
}

var prefixes = []prefix{
	{"queue://", openwire.TypeQueue},
	{"topic://", openwire.TypeTopic},
	{"temp-queue://", openwire.TypeTempQueue},
	{"temp-topic://", openwire.TypeTempTopic},
}

// ParseDestination parses a name with the prefix queue://, topic://, temp-queue:// or
// temp-topic://. A name without a prefix is a queue. A mistyped prefix (topic:X, queu://X) is an
// error. Options after a '?' stay part of the name, for Session.Consumer and Session.Producer to
// read.
func ParseDestination(text string) (*Destination, error) {
	given := strings.TrimSpace(text)
	kind, name := openwire.TypeQueue, given
	for _, p := range prefixes {
		if rest, ok := strings.CutPrefix(name, p.prefix); ok {
			kind, name = p.kind, strings.TrimSpace(rest)
			break
		}
	}
	if plain, _, _ := strings.Cut(name, "?"); plain == "" {
		return nil, fmt.Errorf("destination %q: it has no name; write queue://NAME or topic://NAME",
			text)
	}
	if name == given { // it has no prefix
		if err := checkPrefix(given); err != nil {
			return nil, err
		}
	}
	return &Destination{Type: kind, PhysicalName: name}, nil
}

// scheme matches a prefix. A single letter, as in X:Y, is not one.
var scheme = regexp.MustCompile(`^([A-Za-z][A-Za-z-]+)(://|:|//)`)

// checkPrefix returns an error for a mistyped prefix, which would otherwise become part of a
// queue's name. Queue can still create such a name.
func checkPrefix(text string) error {
	parts := scheme.FindStringSubmatch(text)
	if parts == nil {
		return nil
	}
	kind := strings.ToLower(parts[1])
	known := slices.ContainsFunc(prefixes, func(p prefix) bool { return p.prefix == kind+"://" })
	switch {
	case known:
		return fmt.Errorf("destination %q: write %s://%s", text, kind,
			strings.TrimLeft(strings.TrimPrefix(text, parts[0]), "/ "))
	case parts[2] == "://":
		return fmt.Errorf("destination %s: %s is not a destination type; write queue://NAME or"+
			" topic://NAME", text, parts[1])
	}
	return nil
}

// FormatDestination is the inverse of ParseDestination. It always writes the prefix, and returns ""
// for nil.
func FormatDestination(d *Destination) string {
	if d == nil {
		return ""
	}
	for _, p := range prefixes {
		if p.kind == d.Type {
			return p.prefix + d.PhysicalName
		}
	}
	return d.PhysicalName
}

func isTopic(d *Destination) bool {
	return d.Type == openwire.TypeTopic || d.Type == openwire.TypeTempTopic
}

// splitOptions separates a destination from the query of options in its name.
func splitOptions(d *Destination) (plain *Destination, query string, err error) {
	if d == nil {
		return nil, "", fmt.Errorf("no destination given")
	}
	name, query, _ := strings.Cut(d.PhysicalName, "?")
	if name == "" {
		return nil, "", fmt.Errorf("destination %q: it has no name", d.PhysicalName)
	}
	return &Destination{Type: d.Type, PhysicalName: name}, query, nil
}

// setters returns the options that a consumer's destination may have.
func (o *consumerOptions) setters() map[string]setter {
	return map[string]setter{
		"consumer.prefetchSize": func(value string) error {
			o.prefetchSet = true
			return setInt(&o.prefetch)(value)
		},
		"consumer.maximumPendingMessageLimit": setInt(&o.info.MaximumPendingMessageLimit),
		"consumer.noLocal":                    setBool(&o.info.NoLocal),
		"consumer.dispatchAsync":              setBool(&o.info.DispatchAsync),
		"consumer.retroactive":                setBool(&o.info.Retroactive),
		"consumer.exclusive":                  setBool(&o.info.Exclusive),
		"consumer.selector":                   setString(&o.info.Selector),
		"consumer.priority":                   setInt(&o.info.Priority),
	}
}

// AddDestination creates a queue or topic at the broker, which otherwise creates it on first use.
func (c *Conn) AddDestination(ctx context.Context, d *Destination) error {
	return c.changeDestination(ctx, d, openwire.DestinationAdd)
}

// RemoveDestination deletes a queue with its messages, or a topic. The broker refuses while the
// destination has consumers.
func (c *Conn) RemoveDestination(ctx context.Context, d *Destination) error {
	return c.changeDestination(ctx, d, openwire.DestinationRemove)
}

func (c *Conn) changeDestination(ctx context.Context, d *Destination, op byte) error {
	return c.request(ctx, &openwire.DestinationInfo{
		ConnectionID: c.id, Destination: d, OperationType: op,
	}, nil, nil)
}

// TempQueue creates a queue that lives as long as the connection. Only this connection can consume
// from it.
func (c *Conn) TempQueue(ctx context.Context) (*Destination, error) {
	return c.temp(ctx, openwire.TypeTempQueue)
}

// TempTopic creates a topic that lives as long as the connection.
func (c *Conn) TempTopic(ctx context.Context) (*Destination, error) {
	return c.temp(ctx, openwire.TypeTempTopic)
}

func (c *Conn) temp(ctx context.Context, kind byte) (*Destination, error) {
	c.mu.Lock()
	c.nextTemp++
	d := &Destination{Type: kind, PhysicalName: fmt.Sprintf("%s:%d", c.id.Value, c.nextTemp)}
	c.mu.Unlock()
	info := &openwire.DestinationInfo{
		ConnectionID: c.id, Destination: d, OperationType: openwire.DestinationAdd,
	}
	made := false
	err := c.request(ctx, info, nil, func() {
		made = true
		c.temps = append(c.temps, info)
	})
	if err == nil {
		return d, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if made {
		err = errors.Join(err, c.dropTempLocked(d, err))
	}
	return nil, err
}

// dropTempLocked deletes a temporary destination after an error, without waiting for the response.
func (c *Conn) dropTempLocked(d *Destination, cause error) error {
	c.forgetTempLocked(d)
	return c.undoLocked(cause, &openwire.DestinationInfo{
		ConnectionID: c.id, Destination: d, OperationType: openwire.DestinationRemove,
	})
}

// DeleteTemp deletes a temporary destination of this connection.
func (c *Conn) DeleteTemp(ctx context.Context, d *Destination) error {
	err := c.RemoveDestination(ctx, d)
	if err == nil {
		c.mu.Lock()
		c.forgetTempLocked(d)
		c.mu.Unlock()
	}
	return err
}

func (c *Conn) forgetTempLocked(d *Destination) {
	c.temps = slices.DeleteFunc(c.temps, func(t *openwire.DestinationInfo) bool {
		return t.Destination.PhysicalName == d.PhysicalName
	})
}

// Unsubscribe deletes the durable subscription with this name and the connection's client id,
// including its messages. The subscription must have no consumer.
func (c *Conn) Unsubscribe(ctx context.Context, name string) error {
	return c.request(ctx, &openwire.RemoveSubscriptionInfo{
		ConnectionID: c.id, SubscriptionName: name, ClientID: c.info.ClientID,
	}, nil, nil)
}
