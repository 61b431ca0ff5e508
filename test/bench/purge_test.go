package bench

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// purgeable is a running broker whose queues can be purged. No command-line tool does that,
// because the start of its virtual machine would take the processors from the broker.
type purgeable struct {
	rival
	purge func(ctx context.Context, queue string) error
}

// startPurgeable starts the broker with the given key, if it is installed.
func (l *lab) startPurgeable(key string) (_ purgeable, installed bool) {
	port := broker.FreePort(l.t)
	i := slices.IndexFunc(peers, func(p peer) bool { return p.key == key })
	if i < 0 {
		kinds := map[string]broker.Kind{"hopwire": broker.Hopwire, "base": broker.Base,
			"activemq": broker.ActiveMQ}
		return l.purgeableKind(kinds[key], port), true
	}
	p := peers[i]
	if key == "rabbitmq" {
		p = newerRabbitMQ(p)
	}
	if _, err := exec.LookPath(p.program); err != nil {
		fmt.Fprintf(l.out, "Skipped: %s is not installed; run: %s\n\n", p.name, p.install)
		return purgeable{}, false
	}
	if key == "rabbitmq" {
		return l.purgeableRabbitMQ(p, port), true
	}
	r := l.startPeer(p, p.program)
	return purgeable{r, func(ctx context.Context, queue string) error {
		return purgeArtemis(ctx, r.addr, queue)
	}}, true
}

func (l *lab) purgeableKind(k broker.Kind, port int) purgeable {
	o, address := l.options(), fmt.Sprint("127.0.0.1:", port)
	o.Flags = []string{"--http", address}
	purge := func(ctx context.Context, queue string) error {
		return call(ctx, http.MethodPost, "http://"+address+"/api/v1/destinations/purge",
			`{"name":"`+queue+`"}`, `"dropped":`)
	}
	if k.Real() {
		agents, err := filepath.Glob(filepath.Join(need.Jolokia(l.t), "*-javaagent.jar"))
		must.OK(l.t, err)
		o.JVM = []string{fmt.Sprintf("-javaagent:%s=host=127.0.0.1,port=%d,discoveryEnabled=false",
			agents[0], port)}
		purge = func(ctx context.Context, queue string) error {
			return call(ctx, http.MethodPost, "http://"+address+"/jolokia/",
				`{"type":"exec","operation":"purge()","mbean":"org.apache.activemq:type=Broker,`+
					`brokerName=`+o.Name+`,destinationType=Queue,destinationName=`+queue+`"}`,
				`"status":200`)
		}
	}
	b := broker.Start(l.t, k, o)
	l.pids, l.chains[fmt.Sprint([]broker.Kind{k})] = append(l.pids, b.PID()), []*broker.Broker{b}
	p := peer{name: l.title(k), jvm: k.Real(), terms: openWireTerms}
	return purgeable{rival{p, b.Addr(), b.PID()}, purge}
}

// purgeArtemis sends a management message over STOMP, and waits for the reply.
func purgeArtemis(ctx context.Context, address, queue string) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	_, err = fmt.Fprintf(c, "CONNECT\naccept-version:1.2\n\n\x00"+
		"SUBSCRIBE\nid:1\ndestination:purged\n\n\x00"+
		"SEND\ndestination:activemq.management\nreply-to:purged\n_AMQ_ResourceName:queue.%s\n"+
		"_AMQ_OperationName:removeAllMessages\n\n[]\x00", queue)
	in, frame := bufio.NewReader(c), ""
	for i := 0; i < 2 && err == nil; i++ { // the first frame is CONNECTED
		frame, err = in.ReadString(0)
	}
	if err == nil && !strings.Contains(frame, "_AMQ_OperationSucceeded:true") {
		return fmt.Errorf("the reply is %.500q", frame)
	}
	return err
}

func (l *lab) purgeableRabbitMQ(p peer, port int) purgeable {
	p.config += fmt.Sprintf("management.tcp.ip = 127.0.0.1\nmanagement.tcp.port = %d\n"+
		"management.disable_stats = true\n", port)
	p.prepare = func(l *lab, cmd *exec.Cmd, config string) string {
		bin := filepath.Join(rabbitPrefix, "bin")
		l.rabbitNode(cmd, config, "bench", l.nameServer(filepath.Join(bin, "epmd")))
		must.OK(l.t, os.WriteFile(filepath.Join(cmd.Dir, "plugins"),
			[]byte("[rabbitmq_stomp, rabbitmq_management].\n"), 0o644))
		cmd.Env = append(cmd.Env, "PATH="+bin+":"+os.Getenv("PATH"))
		return ""
	}
	return purgeable{l.startPeer(p, p.program), func(ctx context.Context, queue string) error {
		url := fmt.Sprintf("http://guest:guest@127.0.0.1:%d/api/queues/%%2F/%s/contents", port, queue)
		return call(ctx, http.MethodDelete, url, "", "")
	}}
}

// call makes a request, which must succeed with a body that contains want.
func call(ctx context.Context, method, url, body, want string) error {
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	said, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode/100 != 2 || !strings.Contains(string(said), want)) {
		return fmt.Errorf("%s: %s: %.500s", r.URL.Path, answer.Status, said)
	}
	return err
}
