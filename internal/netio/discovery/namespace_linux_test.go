package discovery

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"hopwire/test/kit/need"
)

// isolated runs the test again in network and mount namespaces of its own, which a shell command
// prepares. It reports true in that second run.
func isolated(t *testing.T, setup string) bool {
	if os.Getenv("HOPWIRE_ISOLATED") != "" {
		return true
	}
	need.Root(t)
	cmd := exec.Command("unshare", "--net", "--mount", "sh", "-ec",
		"ip link set lo up; "+setup+`; exec "$0" "$1"`, os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "HOPWIRE_ISOLATED=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

func announcesAndHears(t *testing.T, device string) {
	m := Multicast{Address: "239.255.2.3:6155", Group: "g", Interval: 10 * time.Millisecond}
	if _, on, err := m.resolve(""); err != nil || on == nil || on.Name != device {
		t.Fatalf("interface %v, %v; want %s", on, err, device)
	}
	sees := watched(t, m)
	beside(t, func(ctx context.Context) {
		m.Announce(ctx, "tcp://a:1", func(err error) { t.Error(err) })
	})
	sees("tcp://a:1", "")
}

func TestMulticastWorksOnALANWithoutADefaultRoute(t *testing.T) {
	if isolated(t, "ip link add lan type veth peer name other; ip addr add 192.0.2.1/24 dev lan;"+
		" ip link set other up; ip link set lan up;"+
		" timeout 20 sh -c 'until ip link show lan | grep -q \"state UP\"; do :; done'") {
		announcesAndHears(t, "lan")
	}
}

func TestMulticastWorksWithLoopbackAlone(t *testing.T) {
	if isolated(t, "true") {
		announcesAndHears(t, "lo")
	}
}

func TestAServerFailureIsNotHiddenByAnotherSearchName(t *testing.T) {
	conf := filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(conf, []byte("search one.test two.test\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if !isolated(t, "mount --bind '"+conf+"' /etc/resolv.conf") {
		return
	}
	z := zone()
	of := z.Load().of
	answers := func(code dnsmessage.RCode) {
		z.Store(&records{of: of, codeOf: func(q dnsmessage.Question) dnsmessage.RCode {
			if strings.HasSuffix(q.Name.String(), ".one.test.") {
				return code
			}
			return dnsmessage.RCodeNameError
		}})
	}
	answers(dnsmessage.RCodeSuccess)
	r := nameServer(t, z)
	hosts := watched(t, DNS{"mq", "5", "", 10 * time.Millisecond, r})
	services := watched(t, DNS{"_openwire._tcp.mq", "", "", 10 * time.Millisecond, r})
	for _, trouble := range []string{"", "server misbehaving"} {
		hosts("tcp://203.0.113.1:5 tcp://[fd00::1]:5", trouble)
		services("tcp://mq-0.mq.test:7", trouble)
		answers(dnsmessage.RCodeServerFailure)
	}
	answers(dnsmessage.RCodeNameError)
	hosts("", "no record")
	services("", "no record")
}
