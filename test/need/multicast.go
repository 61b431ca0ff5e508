package need

import (
	"net"
	"slices"
	"testing"
	"time"
)

// Multicast asks for a loopback interface that carries multicast, so that nothing leaves the
// machine. It gives its name, and a group's address with a port that is the test's own. Nothing can
// be installed for it: without it a test is skipped wherever it runs.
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
		_ = conn.SetReadDeadline(time.Now().Add(5 * time.Second)) // it is open
		_, err = conn.Read(make([]byte, 1))
	}
	if err != nil {
		t.Skipf("need.Multicast: %v", err)
	}
	return group, all[i].Name
}

// MulticastURI is Multicast as activemq.xml says it, with short waits.
func MulticastURI(t testing.TB) string {
	t.Helper()
	group, device := Multicast(t)
	return "multicast://" + group.String() + "?networkInterface=" + device +
		"&amp;joinNetworkInterface=" + device + "&amp;keepAliveInterval=200&amp;initialReconnectDelay=100"
}
