package hostile

import (
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// flood describes producers that all send at once, as fast as their sockets allow, and a broker
// with little memory and a slow disk.
type flood struct {
	producers int
	bytesEach int // about; a producer sends from 2 to 2,000 messages
	memoryMiB int64
	syncDelay time.Duration
	within    time.Duration
}

func TestAFloodIsStoredWholeInLittleMemory(t *testing.T) {
	flood{producers: 140, bytesEach: 1 << 20, memoryMiB: 256, syncDelay: 20 * time.Millisecond,
		within: wait.Timeout}.run(t)
}

func TestAThousandFloodingProducersLoseNothingIn512MiB(t *testing.T) {
	need.Soak(t)
	flood{producers: 1000, bytesEach: 1 << 20, memoryMiB: 512, syncDelay: 100 * time.Millisecond,
		within: 10 * wait.Timeout}.run(t)
}

// start starts the broker. In a mount namespace of its own, it finds the files of a cgroup with the
// memory limit. The kernel does not enforce that limit; the test compares the peak with it.
func (f flood) start(t *testing.T) (p *process, webSocketURL string) {
	need.Root(t)
	wrapper := fmt.Sprintf(`unshare -m sh -c 'mount -t tmpfs none /sys/fs/cgroup &&`+
		` echo %d >/sys/fs/cgroup/memory.high && exec strace -D -f --seccomp-bpf -o /dev/null`+
		` -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_exit=%d "$0" "$@"'`,
		f.memoryMiB<<20, f.syncDelay.Microseconds())
	out, err := exec.Command("sh", "-c", wrapper+" grep -q ^0:: /proc/self/cgroup").CombinedOutput()
	need.Feature(t, err == nil, fmt.Sprintf("cgroup v2, namespaces and strace: %v %s", err, out))

	webSocketURL = fmt.Sprint("ws://127.0.0.1:", broker.FreePort(t))
	// On a busy machine, a thousand logins can take longer than the default allows. The clients send
	// no heartbeats.
	const patient = "?connectionTimeout=600000"
	p = newProcess(t, setup{shell: "exec " + wrapper + ` "$0" "$@"`, scheme: "auto",
		uri:    patient + "&transport.useInactivityMonitor=false",
		beside: `<transportConnector name="ws" uri="` + webSocketURL + patient + `"/>`})
	if !strings.Contains(p.log.since(0), fmt.Sprintf("of the cgroup's %d.0 MiB", f.memoryMiB)) {
		t.Fatal("the broker has not found its memory limit")
	}
	return p, webSocketURL
}

// producer returns the load of producer number i. The lengths of the lists have no common factor,
// so that all combinations occur.
func (f flood) producer(i int, addr, relayAddr string) (o load.Options, count int) {
	protocols := []load.Protocol{load.OpenWire, load.STOMP, load.MQTT, load.AMQP, load.STOMP}
	sizes := []int{100, 2 << 10, 20 << 10, 60 << 10, 300 << 10, 1 << 20, 3 << 19}
	o = load.Options{Protocol: protocols[i%len(protocols)], ProducerAddr: addr,
		Dest: fmt.Sprint("queue://flood", i), Size: sizes[i%len(sizes)], Persistent: i%4 != 0}
	o.SendBuffer = 128 << 10 // or the clients would use up the machine's memory for TCP
	if i%len(protocols) == len(protocols)-1 {
		o.ProducerAddr = relayAddr
	}
	count = min(max(f.bytesEach/o.Size, 2), 2000)
	if o.Protocol == load.MQTT { // only QoS 1 is kept for an absent subscriber
		o.Persistent = true
		o.Window = count
	}
	return o, count
}

func (f flood) run(t *testing.T) {
	p, webSocketURL := f.start(t)
	ctx, cancel := context.WithTimeout(t.Context(), f.within)
	defer cancel()
	relayAddr := relayToWebSocket(ctx, t, webSocketURL)
	// each calls do for all producers, for atOnce of them at a time.
	each := func(atOnce int, do func(o load.Options, count int) error) {
		var running sync.WaitGroup
		places := make(chan struct{}, atOnce)
		for i := range f.producers {
			places <- struct{}{}
			running.Go(func() {
				defer func() { <-places }()
				if err := do(f.producer(i, p.addr(), relayAddr)); err != nil && !t.Failed() {
					t.Errorf("producer %d: %v", i, err)
					cancel()
				}
			})
		}
		running.Wait()
		if t.Failed() {
			t.Fatalf("the peak was %d MiB", p.peakRSS()>>20)
		}
	}
	each(f.producers, func(o load.Options, _ int) error {
		if o.Protocol != load.MQTT {
			return nil
		}
		return load.Hold(ctx, o, func() {}) // leaves a session that keeps the messages
	})

	began := time.Now()
	each(f.producers, func(o load.Options, count int) error {
		_, err := load.Fill(ctx, o, count)
		return err
	})
	took := time.Since(began)
	filledPeak := p.peakRSS()
	status := p.status()
	var messages, bytes int
	for i := range f.producers {
		o, count := f.producer(i, "", "")
		messages += count
		bytes += count * o.Size
		if size := queue(status, o.Dest).Size; o.Protocol != load.MQTT && size != int64(count) {
			t.Errorf("%s has %d of %d messages", o.Dest, size, count)
		}
	}
	if !strings.Contains(p.log.since(0), "reason=MEMORY_FULL") {
		t.Error("the broker was not overloaded: it has blocked no send")
	}

	each(8, func(o load.Options, count int) error {
		_, _, err := load.Drain(ctx, o, count)
		return err
	})
	peak := p.peakRSS()
	t.Logf("%d messages of %d MiB in %v; the peak is %d MiB, and %d MiB with consuming them", messages,
		bytes>>20, took.Round(time.Second), filledPeak>>20, peak>>20)
	if peak > f.memoryMiB<<20 {
		t.Errorf("the broker has used %d MiB of %d", peak>>20, f.memoryMiB)
	}
}

// relayToWebSocket returns an address whose connections are passed on as STOMP over WebSocket.
func relayToWebSocket(ctx context.Context, t *testing.T, url string) string {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	context.AfterFunc(ctx, func() { listener.Close() })
	relay := func(client net.Conn) {
		defer client.Close()
		//nolint:bodyclose // the library closes it
		socket, _, err := websocket.Dial(ctx, url,
			&websocket.DialOptions{Subprotocols: []string{"v12.stomp"}})
		if err != nil {
			return // the client reports the end of its connection
		}
		defer func() { _ = socket.CloseNow() }()
		socket.SetReadLimit(-1)
		go func() {
			for {
				_, r, err := socket.Reader(ctx)
				if err != nil {
					client.Close()
					return
				}
				_, _ = io.Copy(client, r)
			}
		}()
		_, _ = io.Copy(websocket.NetConn(ctx, socket, websocket.MessageBinary), client)
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(client)
		}
	}()
	return listener.Addr().String()
}
