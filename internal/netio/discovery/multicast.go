package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"golang.org/x/net/ipv4"
)

const (
	maxMissed     = 10 // missed announcements after which a broker is forgotten, as in ActiveMQ
	datagramBytes = 8192
)

// Multicast is a group of brokers that announce themselves with ActiveMQ's protocol.
type Multicast struct {
	Address    string        // IPv4 host:port
	Group      string        // the name that its brokers share
	Interval   time.Duration // between announcements; must be positive
	TimeToLive int           // of datagrams: 1 stays in the subnet
	NoLoopback bool          // this machine does not receive its own datagrams
	// SendOn and JoinOn are network interfaces, by name or address. If only one is set, it serves for
	// both. If neither is, the routing table decides, or else the first interface that is up is used.
	SendOn, JoinOn string
}

// Watch implements Agent. It reports at most once per Interval, however many datagrams arrive.
func (m Multicast) Watch(ctx context.Context, report func(View)) {
	r := &roster{group: m.Group, lastSeen: map[string]time.Time{}}
	report = onlyChanges(report)
	every(ctx, m.Interval, func() {
		if err := m.listen(ctx, r, report); ctx.Err() == nil {
			r.view.Failure = err.Error()
			report(r.view)
		}
	})
}

// listen reads the group until that fails or the context ends.
func (m Multicast) listen(ctx context.Context, r *roster, report func(View)) error {
	group, on, err := m.resolve(cmp.Or(m.JoinOn, m.SendOn))
	if err != nil {
		return err
	}
	socket, err := net.ListenMulticastUDP("udp4", on, group)
	if err != nil {
		return err
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	conn := ipv4.NewPacketConn(socket)
	_ = conn.SetControlMessage(ipv4.FlagDst, true) // where unsupported, the destination is not checked
	r.view.Failure = ""
	buf := make([]byte, datagramBytes)
	for {
		began := time.Now()
		err := conn.SetReadDeadline(began.Add(m.Interval))
		for err == nil {
			err = receive(conn, group.IP, buf, r)
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		report(r.expire(began.Add(-maxMissed * m.Interval)))
	}
}

// receive reads one datagram. The socket also gets datagrams for other multicast addresses, and
// unicast ones from any distance, so the destination is checked.
func receive(conn *ipv4.PacketConn, group net.IP, buf []byte, r *roster) error {
	n, control, from, err := conn.ReadFrom(buf)
	switch {
	case err != nil:
	case control == nil || control.Dst.Equal(group):
		r.record(string(buf[:n]), from, time.Now())
	case !control.Dst.IsMulticast():
		r.view.refuse(fmt.Sprintf("a datagram from %v was not sent to the multicast group", from))
	}
	return err
}

// Announce sends an "alive" datagram for uri every Interval, and a "dead" one when ctx ends. failed
// is called when sending begins to fail.
func (m Multicast) Announce(ctx context.Context, uri string, failed func(error)) {
	var last error
	every(ctx, m.Interval, func() {
		err := m.send(datagram(m.Group, alive, uri))
		if err != nil && last == nil {
			failed(err)
		}
		last = err
	})
	_ = m.send(datagram(m.Group, dead, uri)) // if it is lost, peers time out instead
}

// send opens a new socket each time, so that it follows changes of the interfaces.
func (m Multicast) send(data []byte) error {
	group, on, err := m.resolve(cmp.Or(m.SendOn, m.JoinOn))
	if err != nil {
		return err
	}
	socket, err := net.ListenUDP("udp4", nil)
	if err != nil {
		return err
	}
	defer socket.Close()
	conn := ipv4.NewPacketConn(socket)
	if on != nil {
		err = conn.SetMulticastInterface(on)
	}
	err = cmp.Or(err, conn.SetMulticastTTL(m.TimeToLive), conn.SetMulticastLoopback(!m.NoLoopback))
	if err == nil {
		_, err = socket.WriteTo(data, group)
	}
	return err
}

// resolve returns the group's address, and the interface with the given name or address. For "" the
// interface is nil if the system has a route to the group.
func (m Multicast) resolve(name string) (*net.UDPAddr, *net.Interface, error) {
	group, err := net.ResolveUDPAddr("udp4", m.Address)
	if err != nil || name == "" && routed(group) {
		return group, nil, err
	}
	all, err := net.Interfaces()
	if err != nil {
		return nil, nil, err
	}
	if name == "" {
		on, err := firstUp(all)
		return group, on, err
	}
	if i := slices.IndexFunc(all, func(x net.Interface) bool { return x.Name == name }); i >= 0 {
		return group, &all[i], nil
	}
	if ip, err := net.ResolveIPAddr("ip4", name); err == nil {
		has := func(x net.Interface) bool { return hasAddress(x, ip.IP.Equal) }
		if i := slices.IndexFunc(all, has); i >= 0 {
			return group, &all[i], nil
		}
	}
	return nil, nil, fmt.Errorf("this machine has no network interface %s", name)
}

// routed reports whether the system has a route to an address. It sends nothing.
func routed(to *net.UDPAddr) bool {
	conn, err := net.DialUDP("udp4", nil, to)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// firstUp chooses an interface where no route does, as on a LAN without a gateway: the first that
// is connected, can multicast and has an IPv4 address, else the loopback interface.
func firstUp(all []net.Interface) (*net.Interface, error) {
	for _, flags := range []net.Flags{net.FlagRunning | net.FlagMulticast, net.FlagLoopback} {
		for i, x := range all {
			usable := func(ip net.IP) bool {
				return ip.To4() != nil && ip.IsLoopback() == (flags == net.FlagLoopback)
			}
			if want := flags | net.FlagUp; x.Flags&want == want && hasAddress(x, usable) {
				return &all[i], nil
			}
		}
	}
	return nil, errors.New("no network interface is up and has an IPv4 address")
}

func hasAddress(x net.Interface, match func(net.IP) bool) bool {
	own, err := x.Addrs()
	return err == nil && slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && match(n.IP)
	})
}
