package need

import (
	"net"
	"slices"
	"testing"
	"time"
)

// Multicast requires a loopback interface with multicast, so that no packet leaves the machine. It
// returns a group address with a port for this test, and the interface's name. This cannot be
// installed, so without it the test is skipped even in CI.
func Multicast(t testing.TB) (group *net.UDPAddr, device string) {
	t.Helper()
	all, err := net.Interfaces()
	i := slices.IndexFunc(all, func(x net.Interface) bool { return x.Flags&net.FlagLoopback != 0 })
	if i < 0 {
		t.Skipf("need.Multicast: no loopback interface (%v)", err)
	}
	group = &net.UDPAddr{IP: net.IPv4(239, 255, 2, 3)}
	conn, err := net.ListenMulticastUDP("udp4", &all[i], group)
	if err != nil {
		t.Skipf("need.Multicast: %v", err)
	}
	t.Cleanup(func() { conn.Close() })
	group.Port = conn.LocalAddr().(*net.UDPAddr).Port
	if _, err = conn.WriteTo([]byte{0}, group); err == nil {
		_ = conn.SetReadDeadline(time.Now().Add(5 * time.Second)) // cannot fail on an open socket
		_, err = conn.Read(make([]byte, 1))
	}
	if err != nil {
		t.Skipf("need.Multicast: %v", err)
	}
	return group, all[i].Name
}

// MulticastURI is Multicast as a URI for activemq.xml, with short intervals.
func MulticastURI(t testing.TB) string {
	t.Helper()
	group, device := Multicast(t)
	return "multicast://" + group.String() + "?networkInterface=" + device +
		"&amp;joinNetworkInterface=" + device + "&amp;keepAliveInterval=200&amp;initialReconnectDelay=100"
}
