package slapd

import (
	"fmt"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"

	"hopwire/test/kit/must"
)

// Form is a way to keep permissions in the directory, and the name of the unit that has them.
type Form string

// The forms of ActiveMQ's authorization maps.
const (
	Legacy Form = "legacy" // cachedLDAPAuthorizationMap
	ByDN   Form = "bydn"   // the same with legacyGroupMapping="false"
	Plain  Form = "plain"  // lDAPAuthorizationMap
)

// Forms lists all forms.
var Forms = []Form{Legacy, ByDN, Plain}

// Plugin returns the authorizationPlugin for a form. more are further attributes of the map.
func (s *Server) Plugin(f Form, more string) string {
	text := `<cachedLDAPAuthorizationMap queueSearchBase="ou=queues,@" topicSearchBase="ou=topics,@"
		tempSearchBase="ou=temp,@" userObjectClass="inetOrgPerson"
		legacyGroupMapping="` + fmt.Sprint(f == Legacy) + `"`
	if f == Plain {
		text = `<lDAPAuthorizationMap queueSearchMatchingFormat="cn={0},ou=queues,@"
			topicSearchMatchingFormat="cn={0},ou=topics,@" tempSearchBase="ou=temp,@"
			advisorySearchBase="cn=ActiveMQ.Advisory.$,ou=topics,@" queueSearchSubtreeBool="false"
			readAttribute="member" writeAttribute="member" adminAttribute="member"`
	}
	return `<authorizationPlugin><map>` + strings.ReplaceAll(text, "@", f.base()) +
		` connectionURL="` + s.URL + `" connectionUsername="cn=broker,dc=test"` +
		` connectionPassword="account" ` + more + `/></map></authorizationPlugin>`
}

func (f Form) base() string { return "ou=" + string(f) + ",dc=test" }

// member returns the value that stands for a group, or for the user dora.
func (f Form) member(name string) string {
	switch {
	case name == "dora":
		return "uid=dora,ou=users,dc=test"
	case f == Legacy:
		return "cn=" + name
	}
	return "cn=" + name + ",ou=groups,dc=test"
}

// grants has the parent of some permission entries, and who may read, write and administer.
var grants = [][4]string{
	{"ou=temp", "staff", "staff", "staff"},
	{"cn=ActiveMQ.Advisory.$,ou=topics", "staff odd senders", "staff", "staff odd senders dora"},
	{"cn=news,ou=topics", "odd staff", "senders", "odd staff senders"},
	{"cn=news.$,ou=topics", "staff", "staff", "staff"},
	{"cn=q,ou=queues", "staff", "senders staff", "senders staff"},
	{"cn=tree.$,ou=queues", "odd", "senders", "odd senders"},
	{"cn=tree.*.leaf,ou=queues", "senders", "", ""},
	{"cn=own,ou=queues", "dora", "dora gone", "dora"},
	{"cn=uncreated,ou=queues", "staff", "staff", ""},
}

// permissions returns the entries of grants, once in each form.
func permissions() string {
	var b strings.Builder
	add := func(dn, class string, lines ...string) {
		name, _, _ := strings.Cut(dn, ",")
		fmt.Fprintf(&b, "dn: %s\n%s\nobjectClass: %s\n%s\n", dn, strings.Replace(name, "=", ": ", 1),
			class, strings.Join(lines, ""))
	}
	for _, f := range Forms {
		for _, unit := range []string{"", "ou=queues,", "ou=topics,", "ou=temp,"} {
			add(unit+f.base(), "organizationalUnit")
		}
		for _, g := range grants {
			parent := g[0] + "," + f.base()
			if strings.HasPrefix(parent, "cn=") {
				add(parent, "applicationProcess")
			}
			for i, perm := range []string{"read", "write", "admin"} {
				var members []string
				for name := range strings.FieldsSeq(g[i+1]) {
					members = append(members, "member: "+f.member(name)+"\n")
				}
				if members != nil {
					add("cn="+perm+","+parent, "groupOfNames", members...)
				}
			}
		}
	}
	return b.String()
}

func (s *Server) asRoot() *goldap.Conn {
	s.t.Helper()
	c, err := goldap.DialURL(s.URL)
	must.OK(s.t, err)
	must.OK(s.t, c.Bind("cn=root,dc=test", "root"))
	return c
}

// Grant gives an existing permission of a queue to one group only.
func (s *Server) Grant(f Form, perm, queue, group string) {
	s.t.Helper()
	c := s.asRoot()
	defer c.Close()
	change := goldap.NewModifyRequest("cn="+perm+",cn="+queue+",ou=queues,"+f.base(), nil)
	change.Replace("member", []string{f.member(group)})
	must.OK(s.t, c.Modify(change))
}

// AddQueues adds the queues many.0 to many.N-1, to which the group staff may write.
func (s *Server) AddQueues(f Form, n int) {
	s.t.Helper()
	c := s.asRoot()
	defer c.Close()
	for i := range n {
		queue := goldap.NewAddRequest(fmt.Sprintf("cn=many.%d,ou=queues,%s", i, f.base()), nil)
		queue.Attribute("objectClass", []string{"applicationProcess"})
		must.OK(s.t, c.Add(queue))
		perm := goldap.NewAddRequest("cn=write,"+queue.DN, nil)
		perm.Attribute("objectClass", []string{"groupOfNames"})
		perm.Attribute("member", []string{f.member("staff")})
		must.OK(s.t, c.Add(perm))
	}
}
