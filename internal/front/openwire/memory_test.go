//go:build !race

package openwire

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"hopwire/openwire"
	"hopwire/test/kit/wait"
)

// The count includes garbage, which stays resident until the next collection, and the client's
// socket. The race detector would add to it, because it makes pools drop their buffers.
func TestAConnectionWithAConsumerAllocatesLittle(t *testing.T) {
	const connections, limitBytes = 100, 20_000
	h := newTestBroker(t, "", nil)
	var scripts [connections][]byte
	for i := range scripts {
		scripts[i] = loginAndSubscribe(t, fmt.Sprint("c", i))
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	in := make([]byte, 4096)
	for _, script := range scripts {
		c, err := net.Dial("tcp", h.listener.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Write(script); err != nil {
			t.Fatal(err)
		}
		awaitResponse(t, c, in)
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / connections; each > limitBytes {
		t.Errorf("a connection allocates %d bytes, and the limit is %d", each, limitBytes)
	} else {
		t.Logf("a connection allocates %d bytes", each)
	}
}

// loginAndSubscribe returns a client's frames. Only the last asks for a response.
func loginAndSubscribe(t *testing.T, id string) []byte {
	hello, err := openwire.NewHello(openwire.MaxVersion, openwire.DefaultHelloOptions())
	if err != nil {
		t.Fatal(err)
	}
	consumer := &openwire.ConsumerInfo{
		ConsumerID:  &openwire.ConsumerId{ConnectionID: id, SessionID: -1, Value: 1},
		Destination: &openwire.Destination{Type: openwire.TypeQueue, PhysicalName: id},
	}
	consumer.ResponseRequired = true
	frames, err := hello.AppendFrame(nil)
	e := openwire.NewEncoder(openwire.Format{Version: openwire.MaxVersion})
	for _, x := range []openwire.DataStructure{
		&openwire.ConnectionInfo{ConnectionID: &openwire.ConnectionId{Value: id}, ClientID: id}, consumer,
	} {
		if err == nil {
			frames, err = e.Append(frames, x)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return frames
}

// awaitResponse reads frames into buf up to a success response.
func awaitResponse(t *testing.T, c net.Conn, buf []byte) {
	_ = c.SetReadDeadline(time.Now().Add(wait.Timeout))
	for buf[0] = 0; buf[0] != openwire.TypeResponse; {
		_, err := io.ReadFull(c, buf[:4])
		if err == nil {
			_, err = io.ReadFull(c, buf[:binary.BigEndian.Uint32(buf)])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
