package docs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestAGroupHasOneAddressWithDNSAndWithHAProxy(t *testing.T) {
	need.HAProxy(t)
	need.Dnsmasq(t)
	need.Mosquitto(t, "mosquitto_pub")
	python := need.Python(t, "stomp")
	production, entered := newOperator(t, "--replicated")
	if !entered {
		return
	}
	o := nameGroup(production)
	production.section("2. Start the brokers")
	defer o.shell("cat *.pid | xargs -r kill")

	// These programs connect once, so they must get through at their first attempt.
	connectOnce := func() {
		o.shell(`cd prod/applications; . ./env.sh
			mosquitto_pub -h mq.example.com -p 8883 -u app -P "$(cat password)" \
				--cafile ca.pem -t t -m x -q 1
			hopwire send jobs x --brokerUrl ssl://mq.example.com:61617
			` + python + " hello.py")
	}
	o.shell("rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 > /etc/resolv.conf") // the sandbox's
	o.section("With DNS")
	o.killEach(connectOnce)

	o.startHAProxy()
	java := o.connectJava()
	o.killEach(func() {
		connectOnce()
		java.Send("queue://jobs", 1, "x")
	})
	if java.Interrupted() == 0 {
		t.Error("the Java client's broker was not killed")
	}
	o.awaitMembers()
	for range 3 {
		o.awaitAnswer("mq.example.com:8161/api/v1/backlog?queue=jobs", `"messages":9,`)
	}
}

// nameGroup writes the files of docs/storage/one-address.md, and returns an operator on that page.
func nameGroup(production *operator) *operator {
	t := production.t
	o := &operator{reader{t: t, dir: production.dir, page: read(t, "docs/storage/one-address.md")},
		production.kind}
	o.section("Give the group a name")
	for _, match := range step.FindAllStringSubmatch(o.page, -1) {
		if name := match[step.SubexpIndex("file")]; name != "" {
			text := match[step.SubexpIndex("text")]
			must.OK(t, os.WriteFile(filepath.Join(o.dir, name), []byte(text), 0o644))
		}
	}
	return o
}

// startHAProxy makes the test's machine the balancer. From then on, it reaches the hosts from the
// page's 192.0.2.10, and its own clients have the address 192.0.2.100.
func (o *operator) startHAProxy() {
	o.shell(`echo 192.0.2.100 mq.example.com >> /etc/hosts
		ip address add 192.0.2.10/32 dev switch
		ip route add 192.0.2.0/29 dev switch src 192.0.2.10`)
	o.awaitMembers()
	o.section("With HAProxy")
}

func (o *operator) kill(host string) {
	o.shell(fmt.Sprintf(`ssh %s 'pid=$(cat /run/hopwire.pid); sudo kill -KILL $pid
		while [ -d /proc/$pid ]; do sleep 0.01; done'`, host))
}

// killEach kills one member after another, and calls use at once each time.
func (o *operator) killEach(use func()) {
	for _, host := range hostNames[:3] {
		o.awaitMembers()
		o.kill(host)
		use()
	}
}

func (o *operator) awaitMembers() {
	for _, host := range hostNames[:3] {
		o.awaitAnswer(host+":8161/health/joined", "ok\n")
		o.awaitAnswer(host+":8161/health/clients", "ok\n")
	}
}

func (o *operator) awaitAnswer(url, want string) {
	o.t.Helper()
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(o.file("admin/ca.pem")))
	client := http.Client{Timeout: wait.Timeout, Transport: &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: trusted}}}
	wait.For(o.t, wait.Timeout, url+" with "+want, func() (string, bool) {
		response, err := client.Get("https://admin:" + o.file("admin/console-password") + "@" + url)
		if err != nil {
			return err.Error(), false
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return string(body), err == nil && strings.Contains(string(body), want)
	})
}
