package broker

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Member is a replicatedStore. Its addresses have their scheme.
type Member struct {
	Bind, Advertise string
	Members         []string
	Token           string
	Attributes      string // more of them, as `relayClients="true"`
}

// adapter returns the <persistenceAdapter> element.
func (m *Member) adapter(data string) string {
	return fmt.Sprintf(`<persistenceAdapter><replicatedStore directory="%s/store" bind="%s"
  advertise="%s" members="%s" securityToken="%s" %s/></persistenceAdapter>
`, data, escape(m.Bind), m.Advertise, strings.Join(m.Members, ","), m.Token, m.Attributes)
}

// Member returns the host:port by which the group of a replicated store knows the broker.
func (b *Broker) Member() string {
	_, address, _ := strings.Cut(b.o.Member.Advertise, "://")
	return address
}

// StoreDir returns the directory of a member's store.
func (b *Broker) StoreDir() string { return filepath.Join(b.dir, "data", "store") }

// Members runs hopwire members on this broker alone, and returns its output.
func (b *Broker) Members(args ...string) (string, error) {
	b.t.Helper()
	binary, err := b.binary()
	if err != nil {
		b.t.Fatal(err)
	}
	args = slices.Concat([]string{"members"}, args, []string{"--data-dir", b.dir})
	out, err := exec.Command(binary, args...).CombinedOutput()
	return string(out), err
}
