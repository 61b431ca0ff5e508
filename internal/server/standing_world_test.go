package server

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/machine"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/config"
	"hopwire/internal/front"
	"hopwire/internal/manage/eventlog"
	"hopwire/internal/manage/operate"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/internal/server/keystores"
	"hopwire/internal/setup/registry"
	"hopwire/internal/setup/settings"
	"hopwire/internal/sim"
	"hopwire/internal/sim/script"
	"hopwire/internal/store/mem"
	"hopwire/test/kit/must"
)

// managedWorld is a simulated world whose brokers have the real management, with its surveys over
// the simulated links. It must be used in a bubble of package synctest, whose clock it keeps equal
// to the world's. The world and all management share one loop, so only one of them runs at a time.
type managedWorld struct {
	t       *testing.T
	script  *script.Script
	loop    *loop.Loop
	meter   *machine.Meter
	files   map[string]*config.Config
	brokers map[string]*Broker // of each broker's latest process
}

func newManagedWorld(t *testing.T, first string) *managedWorld {
	w := &managedWorld{t: t, script: script.New(script.Options{}), files: map[string]*config.Config{},
		brokers: map[string]*Broker{}, meter: &machine.Meter{}}
	must.Get(w.script.Play(first))(t)
	w.keepTime()
	w.loop = loop.New()
	loops := rungroup.New(context.Background())
	loops.Go("loop", func(ctx context.Context) error { w.loop.Run(ctx); return nil })
	t.Cleanup(loops.Stop)
	w.script.World().Observe(w.attach)
	return w
}

func (w *managedWorld) keepTime() {
	time.Sleep(time.Until(time.UnixMilli(w.script.World().Wall())))
}

// do runs f where it may use the world.
func (w *managedWorld) do(f func()) {
	w.loop.Call(context.Background(), f)
	w.keepTime()
}

// play runs commands of the language of test/network.
func (w *managedWorld) play(commands string) (out string) {
	w.t.Helper()
	var err error
	w.do(func() { out, err = w.script.Play(commands) })
	if err != nil {
		w.t.Fatalf("%s: %v", commands, err)
	}
	return out
}

// configure starts a broker from a file, or restarts it if it exists.
func (w *managedWorld) configure(name, xml string, oneHop bool) {
	o := config.Options{Compat: config.DefaultCompat, OneHop: oneHop}
	file := must.Get(config.Parse("/"+name+".xml", []byte(xml), o))(w.t)
	w.files[name] = file
	world := w.script.World()
	w.do(func() {
		n := world.Node(name)
		if n == nil {
			world.Broker(sim.NodeConfig{Name: name, File: file})
			return
		}
		n.Crash(false, 0)
		n.Reconfigure(file)
		n.Unlink()
		for _, network := range file.Broker().Networks {
			for _, l := range network.Links {
				n.Connect(settings.Connector(network, l, file.Compat))
			}
		}
		n.Start()
	})
}

// attach puts together what Broker.assemble does, around a simulated process.
func (w *managedWorld) attach(n *sim.Node) *sim.Observer {
	file := w.files[n.Name()]
	b := &Broker{config: file.Broker(), compat: file.Compat, log: slog.New(slog.DiscardHandler),
		started: time.Now(), loop: w.loop, core: n.Core(), bridgeManager: n.Bridges(),
		group: rungroup.New(context.Background()), hub: session.NewHub(w.loop), machine: w.meter,
		timedStore: newTimedStore(mem.New(), nil), options: Options{NoHistory: true}}
	b.management.b = b
	b.connectorTable.b = b
	b.spokeTable.b = b
	b.keys = must.Get(keystores.Open(b.config, b.log))(w.t)
	b.lapses = b.watchLapses()
	b.events = eventlog.New(b.log, w.loop)
	b.events.OnFailure = b.core.Fail
	port := must.Get(front.Listen(front.Options{Name: "vm", Broker: b.core, Hub: b.hub,
		Group: b.group, Log: b.log, InProcess: transport.NewInProcess(n.Name()),
		Protocol: registry.InProcess()}))(w.t)
	b.listeners = []listener{{port, b.config.Transports[0]}}
	for _, network := range b.config.Networks {
		connector := &networkConnector{Network: network, started: true}
		b.networks = append(b.networks, connector)
		for _, l := range network.Links {
			b.connectors = append(b.connectors, &bridgeConnector{config: connector,
				Connector: n.Connectors()[len(b.connectors)],
				options:   settings.Connector(network, l, b.compat)})
		}
	}
	b.setUpSurveys()
	w.brokers[n.Name()] = b
	w.t.Cleanup(func() {
		b.group.Stop()
		b.lapses.end(nil)
	})
	return &sim.Observer{Core: b.onCoreEvent, Bridge: b.onBridgeEvent, Survey: b.onSurvey}
}

// running returns the names of the brokers that are up.
func (w *managedWorld) running() (names []string) {
	w.do(func() {
		for _, n := range w.script.World().Nodes() {
			if n.Up() {
				names = append(names, n.Name())
			}
		}
	})
	return names
}

// await advances the world while a query runs.
func (w *managedWorld) await(query func(context.Context) error) {
	done := make(chan error, 1)
	go func() { done <- query(context.Background()) }()
	for {
		synctest.Wait()
		select {
		case err := <-done:
			must.OK(w.t, err)
			return
		default:
			w.do(func() { w.script.World().Run(5 * time.Millisecond) })
		}
	}
}

// ask returns one broker's answer to hopwire explain.
func (w *managedWorld) ask(name string) (answer *operate.NetworkAttention) {
	w.await(func(ctx context.Context) (err error) {
		answer, err = w.brokers[name].Attention(ctx, operate.AttentionQuery{Fresh: true})
		return err
	})
	return answer
}

// locate returns the cause that hopwire explain DESTINATION gets from a broker, or nil.
func (w *managedWorld) locate(name, destination string) (cause *operate.Cause) {
	w.await(func(ctx context.Context) error {
		l, err := w.brokers[name].Locate(ctx, destination, "")
		if err == nil {
			cause = l.Cause
		}
		return err
	})
	return cause
}
