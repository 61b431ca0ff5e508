package script

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/sim"
)

// connect connects an MQTT device, which it creates if necessary.
func (s *Script) connect(l line, n *sim.Node) error {
	spec := sim.DeviceSpec{ClientID: l.option("id", ""), User: l.option("user", ""),
		CleanStart: l.has("clean"), KeepAlive: l.time("keepAlive", 0), Work: l.time("work", 0),
		Window: uint16(l.amount("window", 0, math.MaxUint16)), Virtual: l.has("virtual"),
		WillDelay: l.time("willDelay", 0)}
	expiry := math.MaxUint32 * time.Second
	if spec.CleanStart {
		expiry = 0
	}
	spec.Expiry = uint32(l.time("expiry", expiry) / time.Second)
	if topic := l.option("will", ""); topic != "" {
		spec.Will = &sim.Publication{Topic: topic, Payload: "offline", QoS: 1,
			Retain: l.has("willRetain")}
	}
	name := l.as()
	if s.devices[name] == nil {
		s.devices[name] = s.w.Device(name)
	}
	d := s.devices[name]
	filters := strings.Fields(strings.ReplaceAll(l.option("filters", ""), ",", " "))
	always := l.has("always")
	qos := uint8(l.amount("qos", 1, 2))
	d.OnConnAck = func(present bool) {
		if present && !always {
			return
		}
		for _, filter := range filters {
			d.Subscribe(filter, qos, nil)
		}
	}
	d.Connect(n, spec)
	return nil
}

// withDevices calls f for each of the named devices.
func (s *Script) withDevices(names []string, f func(name string, d *sim.Device)) error {
	for _, name := range names {
		d := s.devices[name]
		if d == nil {
			return fmt.Errorf("no device %q", name)
		}
		f(name, d)
	}
	return nil
}

func (s *Script) disconnect(l line) error {
	old, abruptly := l.has("old"), l.has("abruptly")
	late := l.time("late", 0)
	return s.withDevices([]string{l.word(0)}, func(_ string, d *sim.Device) {
		if c := d.Current(); c != nil && late > 0 {
			c.Stall(late)
		}
		for _, c := range d.Connections {
			if old && c != d.Current() {
				c.Break()
			}
		}
		if !old {
			d.Disconnect(abruptly)
		}
	})
}

func (s *Script) filter(l line) error {
	return s.withDevices([]string{l.word(0)}, func(_ string, d *sim.Device) {
		if l.has("remove") {
			d.Unsubscribe(l.word(1))
		} else {
			d.Subscribe(l.word(1), uint8(l.amount("qos", 1, 2)), nil)
		}
	})
}

func (s *Script) publish(l line) error {
	template := sim.Publication{Topic: l.word(1), Payload: l.option("text", ""),
		QoS: uint8(l.amount("qos", 1, 2)), Retain: l.has("retain")}
	every, empty := l.time("every", 0), l.has("empty")
	return s.withDevices([]string{l.word(0)}, func(_ string, d *sim.Device) {
		for i := range l.amount("n", 1, maxMessages) {
			p := template
			if p.Payload == "" && !empty {
				p.Payload = "p" + strconv.Itoa(s.payloads)
				s.payloads++
			}
			if i == 0 || every == 0 {
				d.Publish(p, nil)
			} else {
				s.w.After(time.Duration(i)*every, func() { d.Publish(p, nil) })
			}
		}
	})
}

// heard prints and forgets the messages that devices have received.
func (s *Script) heard(l line) error {
	topics, dups := l.has("topics"), l.has("dups")
	names := slices.DeleteFunc(l.words(), func(w string) bool { return w == "topics" || w == "dups" })
	return s.withDevices(names, func(name string, d *sim.Device) {
		var parts []string
		var numbers []int // of the numbered payloads since the last other one
		flush := func() {
			if len(numbers) > 0 {
				parts, numbers = append(parts, strings.ReplaceAll(runs(numbers), "m", "p")), nil
			}
		}
		for _, p := range d.Heard {
			text := cmp.Or(p.Payload, `""`)
			if topics {
				text = p.Topic + "=" + text
			}
			if p.Retain {
				text += "*"
			}
			if dups && p.Dup {
				text += "(DUP)"
			}
			n, err := strconv.Atoi(text[1:])
			if err == nil && text[0] == 'p' {
				numbers = append(numbers, n)
				continue
			}
			flush()
			parts = append(parts, text)
		}
		flush()
		s.printf("%s heard %s", name, cmp.Or(strings.Join(parts, " "), "nothing"))
		d.Heard = nil
	})
}

// showDevices prints each device's latest connection, and the earlier ones that the device has not
// closed itself.
func (s *Script) showDevices(l line) error {
	names := l.words()
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(s.devices))
	}
	return s.withDevices(names, func(name string, d *sim.Device) {
		var parts []string
		for i, c := range d.Connections {
			if c.Open() || c.Code != 0 || i == len(d.Connections)-1 {
				parts = append(parts, c.Node.Name()+" "+connectionState(c, c == d.Current()))
			}
		}
		s.printf("%s: %s", name, strings.Join(parts, "; "))
	})
}

func connectionState(c *sim.DeviceConnection, current bool) string {
	const takenOver = 0x8e
	switch {
	case c.Code == takenOver:
		return "taken over"
	case c.Code != 0:
		return fmt.Sprintf("ended with %#x", c.Code)
	case !c.Open():
		return "closed"
	case !current:
		return "silent"
	case !c.Accepted:
		return "connecting"
	case c.Present:
		return "connected, session present"
	}
	return "connected, new session"
}
