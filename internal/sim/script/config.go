package script

import (
	"errors"
	"fmt"
	"html"
	"reflect"
	"strings"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/setup/settings"
)

// fileOf returns the configuration for a broker line. An unsupported setting is an error, because
// the script would prove nothing about it.
func (s *Script) fileOf(l line) (*config.Config, error) {
	if path := l.option("file", ""); path != "" {
		if s.opt.Load == nil || l.xml != "" {
			return nil, errors.New("file= replaces all other settings, and works only in hopwire sim")
		}
		return s.opt.Load(path)
	}
	o := config.Options{Compat: l.number("compat", config.DefaultCompat),
		Clients: config.Clients(l.option("clients", ""))}
	c, err := config.Parse("/"+l.word(0)+".xml", []byte(xmlOf(l)), o)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Notices {
		if n.Kind != config.Warning {
			return nil, errors.New(n.Text)
		}
	}
	return c, settings.Check(c.Broker(), c.Compat)
}

// attributes is the text of an XML element's attributes.
type attributes string

// set adds an attribute, unless its value is empty, zero or false.
func (a *attributes) set(name string, value any) {
	if d, ok := value.(time.Duration); ok {
		value = int(d.Milliseconds())
	}
	if !reflect.ValueOf(value).IsZero() {
		*a += attributes(" " + name + `="` + html.EscapeString(fmt.Sprint(value)) + `"`)
	}
}

// xmlOf returns the activemq.xml for a broker line.
func xmlOf(l line) string {
	var broker, entry, filter attributes
	broker.set("brokerName", l.option("brokerName", l.word(0)))
	broker.set("dataDirectory", "/data") // a relative path would query the operating system
	broker.set("advisorySupport", l.option("advisories", ""))
	if l.has("volatile") {
		broker.set("persistent", "false")
	}
	if l.has("replay") {
		filter.set("replayWhenNoConsumers", true)
	} else {
		filter.set("replayWhenNoConsumers", l.option("replay", ""))
	}
	filter.set("selectorAware", l.has("selectorAware"))
	filter.set("replayDelay", l.time("delay", 0))
	filter.set("rateLimit", l.number("rate", 0))
	filter.set("rateDuration", l.time("per", 0))
	entry.set("enableAudit", l.option("audit", ""))
	unused := l.time("gc", 0)
	broker.set("schedulePeriodForDestinationPurge", unused/4)
	entry.set("gcInactiveDestinations", unused > 0)
	entry.set("inactiveTimeoutBeforeGC", unused)
	entry.set("gcWithNetworkConsumers", l.has("gcNetworks"))
	memory := l.option("memory", "")
	for _, a := range l.rest() {
		if name, ok := strings.CutPrefix(a.name, "policy."); ok {
			entry.set(name, a.value)
		} else {
			broker.set(a.name, a.value)
		}
	}
	inside, policies := l.xml, "<defaultEntry>"+policyEntry(entry, filter)+"</defaultEntry>"
	if queue, limit, ok := strings.Cut(memory, ":"); ok {
		entry.set("queue", queue)
		entry.set("memoryLimit", limit)
		policies += "<policyEntries>" + policyEntry(entry, filter) + "</policyEntries>"
	} else if memory != "" {
		inside += `<systemUsage><systemUsage><memoryUsage><memoryUsage limit="` + memory +
			`"/></memoryUsage></systemUsage></systemUsage>`
	}
	if entry+filter != "" || !strings.Contains(inside, "<destinationPolicy") {
		inside += "<destinationPolicy><policyMap>" + policies + "</policyMap></destinationPolicy>"
	}
	return `<broker xmlns="http://activemq.apache.org/schema/core"` + string(broker) + ">" + inside +
		"</broker>"
}

func policyEntry(entry, filter attributes) string {
	if filter == "" {
		return string("<policyEntry" + entry + "/>")
	}
	return string("<policyEntry" + entry + "><networkBridgeFilterFactory>" +
		"<conditionalNetworkBridgeFilterFactory" + filter +
		"/></networkBridgeFilterFactory></policyEntry>")
}
