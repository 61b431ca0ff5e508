package interop

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/golden"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/slapd"
)

// The transcripts are ActiveMQ's, for the permissions that package slapd lists.
func TestPermissionsFromLDAPAreThoseOfActiveMQ(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	directory := slapd.New(t, nil).Start()
	for _, form := range slapd.Forms {
		t.Run(string(form), func(t *testing.T) {
			eachKind(t, oneBroker(func(t *testing.T, k broker.Kind) {
				b := broker.New(t, k, broker.Options{
					Plugins: `<jaasAuthenticationPlugin/>` + directory.Plugin(form, ldapPolling(form))})
				putFiles(t, b, map[string]string{"user": "amy=p\nbob=p\ncy=p\ndora=p",
					"group":        "staff=amy\nsenders=bob\nodd=cy",
					"login.config": `activemq-domain { @PropertiesLoginModule required; };`})
				b.Restart()
				golden.Page(t, "testdata/ldap-"+string(form)+".txt", ldapDecisions(t, b),
					*update && k == broker.ActiveMQ)
			}))
		})
	}
}

// ldapPolling keeps ActiveMQ from asking for notifications, which OpenLDAP does not have.
func ldapPolling(f slapd.Form) string {
	if f == slapd.Plain {
		return ""
	}
	return `refreshInterval="600000"`
}

// ldapDecisions lists where each user can consume (r) and send (w).
func ldapDecisions(t *testing.T, b *broker.Broker) string {
	d := jms.Start(t, jms.V5)
	var out strings.Builder
	for _, user := range []string{"amy", "bob", "cy", "dora"} {
		c, err := d.Dial(jms.ConnectOptions{URL: b.URL() + "?jms.watchTopicAdvisories=false",
			User: user, Password: "p"})
		must.OK(t, err)
		s := c.Session(jms.Auto)
		_, err = s.Temporary(false)
		fmt.Fprintf(&out, "%s creates a temporary queue: %v\n", user, err == nil)
		for dest := range strings.FieldsSeq(`queue://q queue://Q queue://q.x queue://tree
			queue://tree.a queue://tree.a.leaf queue://tree.> queue://own queue://uncreated queue://news
			queue://> topic://news topic://news.a topic://q topic://ActiveMQ.Advisory.Queue`) {
			may := ""
			consumer, err := s.TryConsumer(jms.ConsumerOptions{Dest: dest})
			if err == nil {
				may += "r"
				must.OK(t, consumer.Close())
			}
			if !strings.HasSuffix(dest, ">") && !strings.Contains(dest, "Advisory") {
				_, err = s.TrySend(jms.SendOptions{Dest: dest, N: 1, Body: "x"})
				if err == nil {
					may += "w"
				}
			}
			fmt.Fprintf(&out, "%s %s [%s]\n", user, dest, may)
		}
		must.OK(t, c.Close())
	}
	return out.String()
}
