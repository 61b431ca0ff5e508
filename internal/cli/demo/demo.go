// Package demo implements hopwire demo. It starts two bridged brokers on this machine, runs three
// scenarios against them, shows them live on the terminal, and checks their results. With
// --stay it runs a small network with traffic instead, to be explored in the console, and with
// --replicated a group that loses its master.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hopwire"
	"hopwire/client"
	"hopwire/internal/base/terminal"
)

var errFailed = errors.New("a scenario failed; see the output above")

// scenarioTimeout limits each scenario. One takes a few seconds, but waits for the disk hundreds of
// times, so the limit allows for a slow or busy machine.
const scenarioTimeout = 3 * time.Minute

// Options control the demo's output.
type Options struct {
	Live bool // draw a refreshing picture instead of plain lines
	Keep bool // keep the configuration files afterwards
	Stay bool // run a network until ctx ends, instead of the scenarios

	Replicated bool // run a group of three processes of this program, instead of the scenarios
}

// Run runs the demo in a temporary directory. After a failure the directory is kept, with the
// stores, and its path is printed.
func Run(ctx context.Context, out io.Writer, o Options) (err error) {
	dir, err := os.MkdirTemp("", "hopwire-demo-")
	if err != nil {
		return err
	}
	defer func() { err = cleanUp(ctx, out, dir, o.Keep, err) }()
	if o.Stay {
		return stay(ctx, out, dir)
	}
	if o.Replicated {
		return loseMaster(ctx, out, dir)
	}
	w, err := newWorld(ctx, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.close()) }()
	s := &show{out: out, live: o.Live, world: w}
	s.say("%s: two bridged brokers, a and b", hopwire.About())
	for _, b := range w.sides {
		s.say("  broker %s  %s  (%s)", b.name, b.url, b.file)
	}
	s.say("  console of a: %s (hopwire demo --stay leaves time to explore it)",
		w.sides[0].run.HTTPURLs()[0])
	s.say("  While the demo runs you can connect your own clients, for example:")
	s.say("    hopwire consumer --brokerUrl %s --destination queue://MINE", w.sides[1].url)
	s.say("    hopwire producer --brokerUrl %s --destination queue://MINE --messageCount 10",
		w.sides[0].url)
	if err := w.connect(ctx); err != nil {
		return err
	}
	s.begin(ctx)
	defer s.end()
	passed := true
	for _, scenario := range []func(context.Context, *show) (bool, error){split, move, delayed} {
		bound, cancel := context.WithTimeout(ctx, scenarioTimeout)
		ok, err := scenario(bound, s)
		cancel()
		if err != nil {
			return err
		}
		passed = passed && ok
	}
	if !passed {
		return errFailed
	}
	s.say("\nAll three scenarios passed.")
	return nil
}

// cleanUp removes the demo's directory, or prints why and where it is kept.
func cleanUp(ctx context.Context, out io.Writer, dir string, keep bool, err error) error {
	switch {
	case err != nil && ctx.Err() == nil:
		terminal.Fprintf(out, "The configuration files and stores were kept in %s.\n", dir)
		return err
	case keep:
		files, _ := fs.Glob(os.DirFS(dir), "*.xml") // the pattern is valid
		brokers := "two brokers"
		if len(files) > 2 {
			brokers = "brokers"
		}
		for i := range files {
			files[i] = filepath.Join(dir, files[i])
		}
		separator := " "
		if slices.Contains(files, memberFile(dir, 0)) { // they have one name, so each needs a process
			separator = " & hopwire start "
		}
		terminal.Fprintf(out, "To run the %s again: hopwire start %s\n", brokers,
			strings.Join(files, separator))
		return errors.Join(err, os.RemoveAll(filepath.Join(dir, "data")))
	}
	terminal.Fprintln(out, "The demo's directory was removed. --keep keeps the configuration files.")
	return errors.Join(err, os.RemoveAll(dir))
}

// side is one of the two brokers with a connection to it.
type side struct {
	name string
	file string
	url  string
	run  *hopwire.Broker
	conn *client.Conn
}

// world is the two brokers.
type world struct {
	sides [2]*side
}

func newWorld(ctx context.Context, dir string) (*world, error) {
	ports, err := freePorts(len(world{}.sides))
	if err != nil {
		return nil, err
	}
	w := &world{}
	for i, name := range []string{"a", "b"} {
		s := &side{name: name, file: filepath.Join(dir, name+".xml"),
			url: fmt.Sprintf("tcp://127.0.0.1:%d", ports[i])}
		if err := os.WriteFile(s.file, configuration(dir, i, ports), 0o644); err != nil {
			return nil, err
		}
		w.sides[i] = s
	}
	for _, s := range w.sides {
		setup, err := hopwire.Load(s.file, hopwire.Options{NoWait: true, HTTP: consoleOptions,
			Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			return nil, errors.Join(err, w.close())
		}
		if s.run, err = setup.Open(ctx); err != nil {
			return nil, errors.Join(err, w.close())
		}
	}
	for _, s := range w.sides {
		s.run.StartBridges()
	}
	return w, nil
}

func (w *world) connect(ctx context.Context) error {
	for _, s := range w.sides {
		conn, err := client.Dial(ctx, s.url, client.WithClientID("demo-"+s.name))
		if err != nil {
			return err
		}
		s.conn = conn
	}
	return nil
}

// close stops the clients and brokers.
func (w *world) close() error {
	var errs []error
	ctx, cancel := context.WithTimeout(context.Background(), scenarioTimeout)
	defer cancel()
	for _, s := range w.sides {
		if s != nil && s.conn != nil {
			errs = append(errs, s.conn.Close(ctx))
		}
	}
	for _, s := range w.sides {
		if s != nil && s.run != nil {
			s.run.Stop()
		}
	}
	for _, s := range w.sides {
		if s != nil && s.run != nil {
			errs = append(errs, s.run.Wait())
		}
	}
	return errors.Join(errs...)
}

// The demo's ports are above those that Linux assigns by itself, so that no other program is given
// one before a broker has opened it, or while a member restarts.
const (
	firstPort = 62000
	portCount = 3000
)

// freePorts returns ports that are free now. If another process takes one first, the broker reports
// it.
func freePorts(n int) ([]int, error) {
	var ports []int
	var failure error
	for _, offset := range rand.Perm(portCount) {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", firstPort+offset))
		if err != nil {
			failure = err
			continue
		}
		if err := l.Close(); err != nil {
			return nil, err
		}
		ports = append(ports, firstPort+offset)
		if len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("the demo needs %d free ports from %d to %d: %w", n, firstPort,
		firstPort+portCount-1, failure)
}

// The queues of the scenarios.
const (
	queueConduit = "DEMO.SPLIT.CONDUIT"
	queueEach    = "DEMO.SPLIT.EACH"
	queueMove    = "DEMO.MOVE"
	queueWait    = "DEMO.WAIT"
)

// replayDelay is used by the third scenario.
const replayDelay = 3 * time.Second

// configuration is the activemq.xml of a broker of the pair.
func configuration(dir string, i int, ports []int) []byte {
	name, peer := "a", "b"
	if i == 1 {
		name, peer = peer, name
	}
	connector := func(label, attributes string, queues ...string) string {
		var list strings.Builder
		for _, q := range queues {
			terminal.Fprintf(&list, "          <queue physicalName=%q/>\n", q)
		}
		return fmt.Sprintf(`      <networkConnector name="%s" uri="static:(tcp://127.0.0.1:%d)"%s>
        <dynamicallyIncludedDestinations>
%s        </dynamicallyIncludedDestinations>
      </networkConnector>
`, label, ports[1-i], attributes, list.String())
	}
	connectors := connector(name+"-to-"+peer, "", queueMove, queueWait)
	if i == 0 {
		connectors = connector("conduit", "", queueConduit, "MINE") +
			connector("each", ` conduitSubscriptions="false"`, queueEach) + connectors
	}
	policy := fmt.Sprintf(`    <destinationPolicy>
      <policyMap>
        <policyEntries>
          <policyEntry queue="%s">
            <networkBridgeFilterFactory>
              <conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true"/>
            </networkBridgeFilterFactory>
          </policyEntry>
          <policyEntry queue="%s" expireMessagesPeriod="0">
            <networkBridgeFilterFactory>
              <conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true"
                                                     replayDelay="%d"/>
            </networkBridgeFilterFactory>
          </policyEntry>
        </policyEntries>
      </policyMap>
    </destinationPolicy>
`, queueMove, queueWait, replayDelay.Milliseconds())
	return brokerFile(dir, name, ports[i], "", policy, connectors)
}

// brokerFile is an activemq.xml with further attributes and elements of its broker.
func brokerFile(dir, name string, port int, attributes, elements, connectors string) []byte {
	return fmt.Appendf(nil, `<?xml version="1.0" encoding="UTF-8"?>
<beans xmlns="http://www.springframework.org/schema/beans"
       xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
       xsi:schemaLocation="http://www.springframework.org/schema/beans
                           http://www.springframework.org/schema/beans/spring-beans.xsd
                           http://activemq.apache.org/schema/core
                           http://activemq.apache.org/schema/core/activemq-core.xsd">
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="%s"
          dataDirectory="%s"%s>
%s    <networkConnectors>
%s    </networkConnectors>
    <transportConnectors>
      <transportConnector name="openwire" uri="tcp://127.0.0.1:%d"/>
    </transportConnectors>
  </broker>
</beans>
`, name, filepath.Join(dir, "data"), attributes, elements, connectors, port)
}
