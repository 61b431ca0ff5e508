// Package slapd runs an OpenLDAP server on loopback for one test.
package slapd

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// Options are the options of an LDAPLoginModule for the directory, apart from connectionURL.
const Options = `initialContextFactory=com.sun.jndi.ldap.LdapCtxFactory connectionProtocol=s
	authentication=simple connectionUsername="cn=broker,dc=test" connectionPassword=account
	userBase="ou=users,dc=test" userSearchMatching="(uid={0})" userSearchSubtree=true
	userRoleName=businessCategory roleBase="ou=groups,dc=test" roleName=cn
	roleSearchMatching="(member={0})" expandRoles=true expandRolesMatching="(member={0})"`

// config accepts a bind with a name and no password as anonymous, like Active Directory. Only the
// broker's account can read groups, and get more than 500 results, in pages.
const config = `include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
allow bind_anon_dn
{tls}
database mdb
dbnosync
maxsize 200000000
suffix "dc=test"
directory "{dir}"
rootdn "cn=root,dc=test"
rootpw root
limits dn.exact="cn=broker,dc=test" size.prtotal=unlimited
access to attrs=userPassword by anonymous auth by * none
access to dn.subtree="ou=groups,dc=test" by dn="cn=broker,dc=test" read by * none
access to * by * read
`

// entries returns the content of the directory. Each user's password is "secret".
//
//   - dora is in ou=users, and in the group senders, which is a member of staff and the reverse.
//   - "a*(b)" is one level deeper, is in the group odd, and has the businessCategory readers.
func entries() string {
	const dora, odd = "uid=dora,ou=users,dc=test", "uid=a*(b),ou=more,ou=users,dc=test"
	var b strings.Builder
	add := func(dn string, lines ...string) {
		name, _, _ := strings.Cut(dn, ",")
		fmt.Fprintf(&b, "dn: %s\n%s\n%s\n\n", dn, strings.Replace(name, "=", ": ", 1),
			strings.Join(lines, "\n"))
	}
	add("dc=test", "objectClass: domain")
	add("cn=broker,dc=test", "objectClass: person", "sn: x", "userPassword: account")
	for _, unit := range []string{"ou=users", "ou=more,ou=users", "ou=groups"} {
		add(unit+",dc=test", "objectClass: organizationalUnit")
	}
	const person = "objectClass: inetOrgPerson\ncn: x\nsn: x\nuserPassword: secret"
	add(dora, person)
	add(odd, person, "businessCategory: readers")
	const group = "objectClass: groupOfNames"
	add("cn=senders,ou=groups,dc=test", group, "member: "+dora, "member: cn=staff,ou=groups,dc=test")
	add("cn=staff,ou=groups,dc=test", group, "member: cn=senders,ou=groups,dc=test")
	add("cn=odd,ou=groups,dc=test", group, "member: "+odd)
	return b.String() + permissions()
}

// Server is a directory that keeps its address over restarts.
type Server struct {
	URL string

	t            testing.TB
	binary, file string
	address      string
	process      *exec.Cmd
}

// New prepares a server that does not run yet. With a certificate and its key in PEM it serves
// ldaps.
func New(t testing.TB, pem []byte) *Server {
	t.Helper()
	dir := t.TempDir()
	s := &Server{t: t, binary: need.Slapd(t), file: filepath.Join(dir, "slapd.conf")}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(s.t, err)
	s.address = l.Addr().String()
	must.OK(s.t, l.Close())
	s.URL = "ldap://" + s.address
	tls := ""
	if pem != nil {
		keys := filepath.Join(dir, "keys.pem")
		must.OK(s.t, os.WriteFile(keys, pem, 0o600))
		s.URL = "ldaps://" + s.address
		tls = fmt.Sprintf("TLSCertificateFile %q\nTLSCertificateKeyFile %q", keys, keys)
	}
	text := strings.NewReplacer("{dir}", dir, "{tls}", tls).Replace(config)
	must.OK(s.t, os.WriteFile(s.file, []byte(text), 0o600))
	add := exec.Command(s.binary, "-T", "add", "-f", s.file)
	add.Stdin = strings.NewReader(entries())
	if out, err := add.CombinedOutput(); err != nil {
		t.Fatalf("slapadd: %v\n%s", err, out)
	}
	t.Cleanup(s.Stop)
	return s
}

// Start starts the server and waits until it listens.
func (s *Server) Start() *Server {
	s.t.Helper()
	var log wait.Output
	s.process = exec.Command(s.binary, "-d", "none", "-f", s.file, "-h", s.URL)
	s.process.Stderr = &log
	must.OK(s.t, s.process.Start())
	wait.For(s.t, wait.Timeout, "slapd listens", func() (string, bool) {
		c, err := net.Dial("tcp", s.address)
		if err == nil {
			c.Close()
		}
		return log.String(), err == nil
	})
	return s
}

// Pause freezes the server: connections are accepted, and never answered.
func (s *Server) Pause() { must.OK(s.t, s.process.Process.Signal(syscall.SIGSTOP)) }

// Stop kills the server if it runs.
func (s *Server) Stop() {
	if s.process != nil {
		_ = s.process.Process.Kill() // it may have ended already
		_ = s.process.Wait()         // reports the kill
		s.process = nil
	}
}
