package jmx

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/java/rmi"
	"hopwire/internal/java/serial"
	"hopwire/internal/web/mbean"
)

// The only notifications are those of the delegate, about MBeans that appear and disappear. They
// come from comparing the list of names with the previous one while a client waits for them, so the
// broker does nothing for them otherwise.

// The types of the notifications.
const (
	registered   = "JMX.mbean.registered"
	unregistered = "JMX.mbean.unregistered"
)

const (
	// The names are listed every listPeriod, but at most for one part in listShare of the time.
	listPeriod = time.Second
	listShare  = 50

	maxEvents    = 10_000 // that are kept; Java tells a client that has missed some
	maxFetched   = 1000   // events in one answer
	maxFetchTime = time.Minute

	maxListeners   = 32       // of a session
	maxFilterBytes = 16 << 10 // of the types and names in a filter
)

type event struct {
	kind, name string
	at         time.Time
}

// registrations are the latest events. The zero value has none.
type registrations struct {
	mu     sync.Mutex
	names  map[string]bool // nil before the first listing
	due    time.Time       // of the next listing
	events []event
	first  int64 // the sequence number of events[0]
}

// update lists the names if that is due or forced, and records the differences.
func (r *registrations) update(ctx context.Context, beans *mbean.Server, forced bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	began := time.Now()
	if !forced && began.Before(r.due) {
		return nil
	}
	view, names := beans.View(ctx), map[string]bool{}
	for _, b := range view.Find(allNames()) {
		names[b.Name.String()] = true
	}
	r.due = began.Add(max(listPeriod, listShare*time.Since(began)))
	if err := view.FirstError(nil); err != nil {
		return err
	}
	if r.names != nil {
		r.record(unregistered, r.names, names)
		r.record(registered, names, r.names)
	}
	r.names = names
	return nil
}

// record adds an event for each of the names that the others lack.
func (r *registrations) record(kind string, names, others map[string]bool) {
	var missing []string
	for name := range names {
		if !others[name] {
			missing = append(missing, name)
		}
	}
	slices.Sort(missing)
	for _, name := range missing {
		r.events = append(r.events, event{kind, name, time.Now()})
	}
	if excess := len(r.events) - maxEvents; excess > 0 {
		r.events = slices.Clone(r.events[excess:])
		r.first += int64(excess)
	}
}

// since returns the oldest sequence number that is kept, and at most limit events that begin at
// start. A negative from stands for the next event. The caller must not modify the events.
func (r *registrations) since(from int64, limit int) (oldest, start int64, _ []event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	end := r.first + int64(len(r.events))
	if from < 0 {
		from = end
	}
	start = min(max(from, r.first), end)
	events := r.events[start-r.first:]
	return r.first, start, events[:min(limit, len(events))]
}

// filter reports whether a listener wants an event.
type filter func(event) bool

// listeners are the listeners of a session, by their ids. The zero value has none.
type listeners struct {
	mu      sync.Mutex
	filters map[int32]filter
	last    int32
}

func (l *listeners) add(filters []filter) (ids []serial.Value, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.filters)+len(filters) > maxListeners {
		return nil, errTooManyListeners()
	}
	if l.filters == nil {
		l.filters = map[int32]filter{}
	}
	for _, f := range filters {
		l.last++
		l.filters[l.last] = f
		ids = append(ids, l.last)
	}
	return ids, nil
}

func errTooManyListeners() error {
	return throw(illegalState, "a JMX connection may have at most %d listeners", maxListeners)
}

// targeted returns a TargetedNotification for each event and each listener that wants it.
func (l *listeners) targeted(start int64, events []event) (list []serial.Value) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ids := slices.Sorted(maps.Keys(l.filters))
	for i, e := range events {
		n := serial.New(serverNotification, start+int64(i), e.at.UnixMilli(), "",
			nameObject(mbean.Delegate), e.kind, nameObject(e.name))
		for _, id := range ids {
			if l.filters[id](e) {
				list = append(list, serial.New(targetedNotification, id, n))
			}
		}
	}
	return list
}

func addListeners(c *call) (serial.Value, error) {
	names, _ := serial.Elements(c.args[0])
	given, _ := serial.Elements(c.args[1])
	switch {
	case len(names) != len(given):
		return nil, throw(illegalArgument, "each name needs a filter, which may be null")
	case len(names) > maxListeners:
		return nil, errTooManyListeners()
	}
	filters := make([]filter, len(names))
	for i, name := range names {
		b, err := c.findBean(name)
		if err != nil {
			return nil, err
		}
		if b.Name.String() != mbean.Delegate {
			return nil, throw(illegalArgument, "%s sends no notifications; only %s does", b.Name,
				mbean.Delegate)
		}
		if filters[i], err = parseFilter(given[i]); err != nil {
			return nil, err
		}
	}
	// What has changed before now must not be news to this client.
	if err := c.server.registrations.update(c.ctx, c.server.beans.Load(), true); err != nil {
		return nil, err
	}
	ids, err := c.session.listeners.add(filters)
	return serial.ArrayOf("java.lang.Integer", ids...), err
}

// parseFilter converts a marshalled NotificationFilterSupport or MBeanServerNotificationFilter.
func parseFilter(marshalled serial.Value) (filter, error) {
	v, err := unmarshal(marshalled)
	if v == nil {
		return func(event) bool { return true }, err
	}
	o, isObject := v.(*serial.Object)
	hasNames := isObject && o.Class.Name == management+"relation.MBeanServerNotificationFilter"
	if !hasNames && (!isObject || o.Class.Name != management+"NotificationFilterSupport") {
		return nil, throw(unsupportedOperation, "Hopwire cannot run a client's filter; use a"+
			" NotificationFilterSupport or an MBeanServerNotificationFilter")
	}
	size := 0
	texts := func(field string) (list []string) {
		elements, _ := serial.Elements(o.Field(field))
		for i := 0; i < len(elements) && size <= maxFilterBytes; i++ {
			text, _ := elements[i].(string)
			if name, err := parseName(elements[i]); err == nil {
				text = name.Format(true)
			}
			size += 1 + len(text)
			list = append(list, text)
		}
		return list
	}
	types, selected, deselected := texts("enabledTypes"), texts("selectedNames"),
		texts("deselectedNames")
	if size > maxFilterBytes {
		return nil, throw(illegalArgument, "a filter may have at most %d bytes", maxFilterBytes)
	}
	// In Java, a list of names that is null stands for all names.
	selectsAll := o.Field("selectedNames") == nil
	deselectsAll := hasNames && o.Field("deselectedNames") == nil
	return func(e event) bool {
		if !slices.ContainsFunc(types, func(t string) bool { return strings.HasPrefix(e.kind, t) }) {
			return false
		}
		name, _ := mbean.ParseName(e.name) // it fails only for a name that is too long for a filter
		if selectsAll {
			return !deselectsAll && !slices.Contains(deselected, name.Format(true))
		}
		return slices.Contains(selected, name.Format(true))
	}, nil
}

func removeListeners(c *call) (serial.Value, error) {
	l := &c.session.listeners
	l.mu.Lock()
	defer l.mu.Unlock()
	ids, _ := serial.Elements(c.args[1])
	for _, v := range ids {
		id, _ := v.(int32)
		if l.filters[id] == nil {
			return nil, throw(listenerNotFound, "there is no listener %d", id)
		}
		delete(l.filters, id)
	}
	return rmi.Void{}, nil
}

// fetchNotifications waits until there are events after a sequence number, or for a timeout.
func fetchNotifications(c *call) (serial.Value, error) {
	from, limit, timeoutMs := c.args[0].(int64), c.args[1].(int32), c.args[2].(int64)
	wait := time.Duration(min(max(0, timeoutMs), maxFetchTime.Milliseconds())) * time.Millisecond
	deadline := time.Now().Add(wait)
	r := &c.server.registrations
	for {
		oldest, start, events := r.since(from, min(max(0, int(limit)), maxFetched))
		if len(events) > 0 || !time.Now().Before(deadline) {
			list := c.session.listeners.targeted(start, events)
			return serial.New(notificationResult, oldest, start+int64(len(events)),
				serial.ArrayOf(targetedNotification.Name, list...)), nil
		}
		from = start
		select {
		case <-time.After(min(listPeriod/2, time.Until(deadline))):
		case <-c.session.ended:
		case <-c.ctx.Done():
			return nil, errSessionEnded()
		}
		if c.server.sessions.find(c.session.id) == nil {
			return nil, errSessionEnded()
		}
		// Java would stop fetching after an exception, so a listing that fails is only tried again.
		_ = r.update(c.ctx, c.server.beans.Load(), false)
	}
}
