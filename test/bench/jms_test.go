package bench

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// jmsClient is a JVM that runs a program of java/. It is reused for all brokers, so it stays warm.
type jmsClient struct {
	cmd    *exec.Cmd
	orders io.Writer
	counts *bufio.Reader
	stderr strings.Builder
}

// startJMS runs a program, which is the last of the JVM's arguments.
func (l *lab) startJMS(jars string, args ...string) *jmsClient {
	args = append([]string{"-Xmx512m", "-XX:+UseSerialGC", "-cp", filepath.Join(jars, "*")}, args...)
	c := &jmsClient{cmd: exec.CommandContext(l.t.Context(), "java", args...)}
	if l.tested {
		c.cmd.Env = append(c.cmd.Environ(), "JDK_JAVA_OPTIONS=-XX:TieredStopAtLevel=1")
	}
	orders, err := c.cmd.StdinPipe()
	must.OK(l.t, err)
	counts, err := c.cmd.StdoutPipe()
	must.OK(l.t, err)
	c.orders, c.counts, c.cmd.Stderr = orders, bufio.NewReader(counts), &c.stderr
	must.OK(l.t, c.cmd.Start())
	l.pids = append(l.pids, c.cmd.Process.Pid)
	l.t.Cleanup(func() {
		_ = c.cmd.Wait() // killed at the end of the test
		if l.t.Failed() {
			l.t.Logf("the JMS client said:\n%s", &c.stderr)
		}
	})
	return c
}

// transacted is a trial with the real JMS client as producer and consumer, which uses tight
// encoding and the marshalling cache.
func transacted(l *lab, k broker.Kind) figures {
	if l.jms == nil {
		l.jms = l.startJMS(filepath.Join(need.ActiveMQ(l.t), "lib"), "java/Transacted.java")
	}
	c, b := l.jms, l.chain(k)[0]
	defer context.AfterFunc(l.step(), func() { _ = c.cmd.Cancel() })() // makes the next count fail
	count := func() (n float64) {
		_, err := fmt.Fscanln(c.counts, &n)
		must.OK(l.t, err)
		return n
	}
	l.settle(l.pids...)
	fmt.Fprintln(c.orders, b.URL(), l.name(), l.measure.Milliseconds()/4, l.measure.Milliseconds())
	before := count()
	began, used, own := time.Now(), load.CPU(b.PID()), load.CPU(c.cmd.Process.Pid)
	n := count() - before
	f := figures{rate: n / millis(time.Since(began)), cpu: micros(load.CPU(b.PID())-used) / n,
		clientCPU: micros(load.CPU(c.cmd.Process.Pid)-own) / n}
	count()
	return f
}
