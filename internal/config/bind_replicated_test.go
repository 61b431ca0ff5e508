package config

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"hopwire/internal/config/uri"
)

const (
	onLoopback = `members="tcp://127.0.0.1:1,tcp://127.0.0.1:2,tcp://127.0.0.1:3" `
	onThree    = `members="a,b,c" advertise="a" `
	goodToken  = `securityToken="s3cret-s3cret-s3cret" `
	withKeys   = `<sslContext><sslContext keyStore="k.p12"/></sslContext>`
)

func parseReplicated(t *testing.T, broker, attributes, beside string) (*Config, error) {
	t.Helper()
	return parse(t, broker, "<persistenceAdapter><replicatedStore "+attributes+
		"/></persistenceAdapter>"+beside, Options{})
}

func TestAMemberHasOneSpellingOfItsAddress(t *testing.T) {
	padded := " SSL://a:07001/ "
	for text, want := range map[string]string{
		"tcp://A.Example:7001": "a.example:7001", padded: "a:7001", "a": "a:61619",
		"a:7001": "a:7001", "[0:0::1]:7": "[::1]:7", "tcp://[::ffff:10.0.0.1]": "10.0.0.1:61619",
		"": "", "tcp://": "", "http://a:1": "", "a:0": "", "a:65536": "", "0.0.0.0:1": "", "::1": "",
		"a:1?x=s3cret": "", "u:s3cret@a:1": "", "tcp://a:1/path": "", "a\x1b:1": "", "a:1,b:1": "",
		strings.Repeat("a", 250): "",
	} {
		got, err := uri.MemberAddress(text)
		if got != want || (err == nil) != (want != "") || strings.Contains(fmt.Sprint(err), "s3cret") {
			t.Errorf("%q is %q, want %q: %v", text, got, want, err)
		}
	}
}

func TestAMemberFindsItselfByAdvertiseBindOrHostName(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	host = strings.ToLower(host)
	for attributes, want := range map[string]string{
		onLoopback + `bind="127.0.0.1:2"`:                         "127.0.0.1:2 tcp://127.0.0.1:2",
		onLoopback + `bind="127.0.0.1:2" advertise="127.0.0.1:3"`: "127.0.0.1:3 tcp://127.0.0.1:2",
		onLoopback + `advertise="tcp://127.0.0.1:3"`:              "127.0.0.1:3 tcp://0.0.0.0:3",
		`members="a:7,b:7,c:7" bind="tcp://[::]:7" advertise="B"`: "b:7 tcp://[::]:7",
		`members="ssl://a,b,c" learners="d" advertise="d"`:        "d:61619 ssl://0.0.0.0:61619",
		`members="-a,-b,` + host + `"`:                            host + ":61619 tcp://0.0.0.0:61619",
		`members="-a,` + host + `:7,` + host + `.x"`:              host + ".x:61619 tcp://0.0.0.0:61619",
	} {
		c, err := parseReplicated(t, "", goodToken+attributes, withKeys)
		if err != nil {
			t.Errorf("%s: %v", attributes, err)
			continue
		}
		p := &c.Broker().Persistence
		if got := p.Replication.Address + " " + p.Replication.Bind.Text(); got != want ||
			p.Adapter() != Replicated {
			t.Errorf("%s: %s of %s, want %s", attributes, got, p.Adapter(), want)
		}
	}
	_, err = parseReplicated(t, "", goodToken+`members="-a,`+host+`.x,`+host+`.y"`, "")
	if err == nil || !strings.Contains(err.Error(), "fit this machine's host name") {
		t.Errorf("two members fit: %v", err)
	}
}

func TestEachMistakeInAReplicatedStoreGetsOneLine(t *testing.T) {
	const own = onLoopback + `bind="127.0.0.1:1" `
	for _, tt := range []struct{ broker, attributes, want string }{
		{``, ``, "has no members"},
		{``, onLoopback + `bind="127.0.0.1:4"`, "neither 127.0.0.1:4 (bind) nor"},
		{``, own + `advertise="a:1"`, "advertise is a:1, which is not in members"},
		{``, own + `learners="127.0.0.1:3"`, "127.0.0.1:3 is listed twice"},
		{``, own + `learners="ssl://127.0.0.1:4"`, "tcp:// and ssl:// are mixed"},
		{``, own + `learners="a,b,c,d,e,f,g,h,i,j,k,l,m"`, "at most 15 members"},
		{``, own + `learners="tcp://a:1 tcp://b:1"`, "separate several by commas"},
		{``, own + `learners="${unset}"`, "unset"},
		{``, own + `relayClients="true"`, "relayClients needs a securityToken"},
		{``, own + `weight="-1"`, "from 0 to 1000"},
		{``, own + `electionTimeout="999"`, "from 1000 to 60000"},
		{``, own + `electionTimeout="60001"`, "from 1000 to 60000"},
		{``, onLoopback + `bind="tcp://0.0.0.0:0"`, "could not find port 0"},
		{``, onLoopback + `bind="127.0.0.1:1?needClientAuth=true"`, "needClientAuth has no effect"},
		{``, own + `advertise="127.0.0.1:1?x=y"`, "has no options"},
		{``, `members="ssl://127.0.0.1" bind="127.0.0.1"`, "there is no key store"},
		{``, onThree, "securityToken of at least 16"},
		{``, onThree + `securityToken="s3cret"`, "securityToken of at least 16"},
		{``, onLoopback + `advertise="127.0.0.1:1"`, "securityToken of at least 16"},
		{``, onThree + `securityToken="ENC(s3cret-s3cret-s3cret)"`, "only in a property file"},
		{`deleteAllMessagesOnStartup="true"`, own, "at every failover"},
		{`persistent="false"`, own, "every member would be a master"},
	} {
		_, err := parseReplicated(t, tt.broker, tt.attributes, "")
		if got := fmt.Sprint(err); !strings.Contains(got, tt.want) || strings.Contains(got, "\n") ||
			strings.Contains(got, "s3cret") {
			t.Errorf("%s %s: %v, want %q", tt.broker, tt.attributes, err, tt.want)
		}
	}
}

func TestAFragileGroupIsWarnedAbout(t *testing.T) {
	for members, want := range map[string]string{"ssl://a": "the group has one voter",
		"ssl://a,b": "the group has two voters", "ssl://a,b,c": "", "ssl://a,b,c,d,e": "",
		"ssl://a,b,c,d": "the group has 4 voters", "a,b,c": "the members use tcp:// beyond loopback"} {
		c, err := parseReplicated(t, "", goodToken+`advertise="a" members="`+members+`"`, withKeys)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, n := range c.Notices {
			got += n.Text
		}
		if got != want {
			t.Errorf("%s: %q, want %q", members, got, want)
		}
	}
}

func TestMembersOnOneHostHaveSeparateTempStores(t *testing.T) {
	dirs := map[string]bool{}
	for _, port := range []string{"1", "2", "3"} {
		c, err := parseReplicated(t, "", onLoopback+`bind="127.0.0.1:`+port+`"`, "")
		if err != nil {
			t.Fatal(err)
		}
		dirs[c.Broker().Persistence.TempStoreDir(c.Broker().Name)] = true
	}
	if len(dirs) != 3 {
		t.Errorf("the temp stores are %v", dirs)
	}
}

func TestTheTokenMayBeEncryptedInAPropertyFile(t *testing.T) {
	c, err := parseJDBC(`<replicatedStore `+onLoopback+
		`bind="127.0.0.1:1" securityToken="${db.password}"/>`, "")
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Broker().Persistence.Replication; r.Token != "manager" ||
		strings.Contains(fmt.Sprintf("%+v", r), r.Token) {
		t.Errorf("%+v has the token %q", r, r.Token)
	}
}

func TestReplicatedLevelDBIsRefusedWithItsReplacement(t *testing.T) {
	_, err := parse(t, "", `<persistenceAdapter><replicatedLevelDB directory="d&amp;" replicas="3"
		bind="tcp://0.0.0.0:0" zkAddress="z:2181" zkPassword="s3cret" securityToken="s3cret"
		hostname="HOST2" weight="2" sync="local_mem"/></persistenceAdapter>`, Options{})
	const want = `<replicatedStore directory="d&amp;" bind="tcp://0.0.0.0:61619"` +
		` advertise="tcp://HOST2:61619" members="tcp://HOST1:61619,tcp://HOST2:61619,tcp://HOST3:61619"` +
		` securityToken="${replication.token}" weight="2"/>`
	if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
		t.Fatalf("%v, want %s", err, want)
	}
	if _, err := parse(t, "", "<persistenceAdapter>"+want+"</persistenceAdapter>",
		Options{Defines: map[string]string{"replication.token": "0123456789abcdef"}}); err != nil {
		t.Errorf("the replacement is refused: %v", err)
	}
}
