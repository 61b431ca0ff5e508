package interop

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestABrokerStartsFromABrokerURI(t *testing.T) {
	// If the tests run under nohup, the broker would ignore SIGHUP too. A child process does not
	// inherit that while its parent handles the signal.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)

	d := newDesk(t)
	port := broker.FreePort(t)
	s := d.start("broker:(" + tcp(port) + ")/uri?persistent=false").says("msg=ready")
	d.produce(port, 3, "Q")
	d.run(0, `(?s)^broker uri .*store none.*queue://Q +3 `, "status")
	s.signal(syscall.SIGHUP)
	s.says("why=SIGHUP").says("msg=stopped").ends(0)
}

func TestABrokerUnderNohupIgnoresSIGHUP(t *testing.T) {
	d := newDesk(t)
	cmd := d.command("start", d.file("a", broker.FreePort(t), ""))
	nohup, err := exec.LookPath("nohup")
	must.OK(t, err)
	cmd.Path, cmd.Args = nohup, append([]string{"nohup"}, cmd.Args...)
	s := d.launch(cmd).says("msg=ready")
	s.signal(syscall.SIGHUP)
	s.signal(syscall.SIGTERM) // pending signals are delivered in numerical order
	s.says("why=SIGTERM").ends(0)
}

// commentedOut matches the commented-out example blocks in the file that hopwire init writes.
var commentedOut = regexp.MustCompile(`(?s)<!--\n +(<.*?>)\n +-->`)

func TestTheFileOfInitWorksOnEveryBrokerWithItsBridgeAndLogin(t *testing.T) {
	d := newDesk(t)
	d.run(0, "created", "init", ".")
	conf := filepath.Join(d.dir, "conf")
	text, err := os.ReadFile(filepath.Join(conf, "activemq.xml"))
	must.OK(t, err)
	d.text("conf/credentials.properties", "app.password=secret\nbridge.password=other\n")
	plain := strings.NewReplacer("${activemq.conf}", conf, "${activemq.data}", "{data}",
		"127.0.0.1:61616", "127.0.0.1:{port}",
		":61613", ":0", ":1883", ":0", ":5672", ":0", `"8161"`, `"0"`).Replace(string(text))
	mostKinds(t, func(t *testing.T, k broker.Kind) {
		plain := plain
		if k == broker.ActiveMQ { // Debian's package lacks the module for AMQP
			plain = strings.Replace(plain, `<transportConnector name="amqp" uri="amqp://127.0.0.1:0"/>`,
				"", 1)
		}
		b := broker.Start(t, k, broker.Options{Name: "localhost", Config: plain})
		if k != broker.Hopwire { // as the connector's comment says
			plain = strings.Replace(plain, `routing="true"`, "", 1)
		}
		full := strings.NewReplacer(`"localhost"`, `"a"`, "peer.example:61616",
			fmt.Sprint("127.0.0.1:", b.Port())).Replace(commentedOut.ReplaceAllString(plain, "$1"))
		full = strings.Replace(full, `duplex="true"`,
			`duplex="true" userName="bridge" password="${bridge.password}"`, 1)
		a := broker.Start(t, k, broker.Options{Name: "a", Config: full})
		driver := jms.Start(t, jms.V5)
		if _, err := driver.Dial(jms.ConnectOptions{URL: a.URL()}); err == nil {
			t.Error("a client without a login was accepted")
		}
		app, err := driver.Dial(jms.ConnectOptions{URL: a.URL(), User: "app", Password: "secret"})
		must.OK(t, err)
		app.Send("queue://Q", 3, "m{}")
		driver.Connect(b.URL()).Consumer("queue://Q").Wait(3, wait.Timeout)
	})
}
