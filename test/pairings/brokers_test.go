package pairings

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"hopwire"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// engine controls one broker. The commands "start" and "link" take an XML element and "stop" takes
// nothing. "temps", "networkDurables" and "size" (of a queue) return a count.
type engine func(word, argument string) (int, error)

// hopwireEngine runs a Hopwire broker in this process.
func hopwireEngine(log *wait.Output) engine {
	var b *hopwire.Broker
	ctx := context.Background()
	return func(word, argument string) (int, error) {
		switch word {
		case "start":
			s, err := hopwire.Parse("script", argument,
				hopwire.Options{NoControl: true, Log: slog.New(slog.NewTextHandler(log, nil))})
			if err == nil {
				b, err = s.Start(ctx)
			}
			return 0, err
		case "link":
			_, err := b.AddConnector(ctx, argument)
			return 0, err
		case "stop":
			b.Stop()
			return 0, b.Wait()
		}
		s, err := b.Status(ctx)
		if err != nil {
			return 0, err
		}
		return countIn(s, word, argument), nil
	}
}

func countIn(s *hopwire.Status, what, queue string) (n int) {
	for _, d := range s.Destinations {
		if what == "size" && d.Name == "queue://"+queue {
			return int(d.Size)
		}
		if what == "temps" && strings.HasPrefix(d.Name, "temp-") {
			n++
		}
	}
	for _, d := range s.Subscriptions {
		if what == "networkDurables" && strings.HasPrefix(d.Name, "NC-DS_") {
			n++
		}
	}
	return n
}

// host is the address of the JVM that runs all ActiveMQ brokers. A JVM for each would cost seconds.
type host string

func startHost(t *testing.T) host {
	home, port := need.ActiveMQ(t), strconv.Itoa(broker.FreePort(t))
	cmd := exec.Command(need.DebianJDK+"java", "-Xmx2g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-cp", home+"/lib/*:"+home+"/lib/optional/*", "testdata/Host.java", port)
	var said wait.Output
	cmd.Stderr = &said
	in, err := cmd.StdinPipe()
	must.OK(t, err)
	must.OK(t, cmd.Start())
	t.Cleanup(func() { must.OK(t, errors.Join(in.Close(), cmd.Wait())) })
	wait.For(t, timeout, "a JVM that listens", func() (string, bool) {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		return said.String(), err == nil && conn.Close() == nil
	})
	return host("127.0.0.1:" + port)
}

// activeMQEngine runs an ActiveMQ broker in the JVM.
func (h host) activeMQEngine(t *testing.T) engine {
	conn, err := net.Dial("tcp", string(h))
	must.OK(t, err)
	t.Cleanup(func() { conn.Close() })
	answers := bufio.NewScanner(conn)
	return func(word, argument string) (int, error) {
		fmt.Fprintln(conn, word, strings.ReplaceAll(argument, "\n", " "))
		answers.Scan()
		n, err := strconv.Atoi(answers.Text())
		if err != nil {
			return 0, fmt.Errorf("ActiveMQ answers %s with %q", word, answers.Text())
		}
		return n, nil
	}
}
