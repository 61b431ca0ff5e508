package transport

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"

	"hopwire/internal/netio/tlsconfig"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestTheRecordsOfALargeWriteShareSystemCalls(t *testing.T) {
	client, server := listenTLS(t, "").connect()
	const parts = 16
	ended := make(chan error, 1)
	before := server.socket().writes.Load()
	go func() { ended <- server.WriteAll(make([]byte, parts*encryptBytes)) }()
	must.Get(io.CopyN(io.Discard, client, parts*encryptBytes))(t)
	must.OK(t, next(t, ended))
	// A part of four records needs a second write if the socket is full.
	if n := server.socket().writes.Load() - before; n > 2*parts {
		t.Errorf("%d writes for %d parts", n, parts)
	}
}

// observedNumbers counts the calls of Fill that have no call of Wrote yet.
type observedNumbers struct {
	numbers
	unreported int
}

func (o *observedNumbers) Fill(b []byte, limit int) ([]byte, bool, error) {
	o.unreported++
	return o.fill(b, limit)
}
func (o *observedNumbers) Wrote(int64) { o.unreported-- }
func (*observedNumbers) Ended(error)   {}

func TestAFlushOverTLSNeedsTheWriterOnlyWhenTheSocketIsFull(t *testing.T) {
	client, server := listenTLS(t, "").connect()
	need.Feature(t, server.canOffer(), "writing to a socket without blocking")
	source := &observedNumbers{}
	w := NewWriter(server, source, nil)
	w.begun = true // and no worker runs it
	const each = 4000
	flushes := 0
	for ; w.wakes.Load() == 1; flushes++ {
		source.add(each)
		w.Flush()
	}
	if flushes == 1 || source.unreported != 1 {
		t.Fatalf("the writer was woken by flush %d, and %d are unreported", flushes, source.unreported)
	}
	source.add(each)
	w.Flush() // must not overtake the records that wait
	ended := make(chan error, 1)
	go func() { ended <- w.drain() }()
	count(t, client, 0, each*(flushes+1))
	must.OK(t, next(t, ended))
	if source.unreported != 0 {
		t.Errorf("%d calls of Fill are unreported", source.unreported)
	}
}

func TestAPeerThatReadsNothingCannotBlockOrPileUpTheRecordsOfTLSItself(t *testing.T) {
	_, server := listenTLS(t, "socketBufferSize=4096").connect()
	var err error
	for written := 0; err == nil && written < 64<<20; written += 4096 {
		_, err = server.tls.records.Write(make([]byte, 4096))
	}
	if !errors.Is(err, errUnreadRecords) {
		t.Error(err)
	}
}

func TestAClientThatMayRenegotiateSendsEachRecordAtOnce(t *testing.T) {
	port := listenTLS(t, "")
	config := port.ca.ClientConfig()
	config.ServerName = "127.0.0.1"
	config.Renegotiation = tls.RenegotiateOnceAsClient
	socket := Wrap(must.Get(net.Dial("tcp", port.Addr().String()))(t), Options{})
	client := must.Get(Secure(t.Context(), socket, &tlsconfig.Handshake{Config: config}))(t)
	defer client.Close()
	server := next(t, port.accepted)
	defer server.Close()
	if client.canOffer() {
		t.Error("a flush may write, although the write can block")
	}
	// A sender holds this lock while it waits for the end of a renegotiation.
	client.tls.records.sending.Lock()
	defer client.tls.records.sending.Unlock()
	must.Get(client.tls.Conn.Write([]byte("x")))(t)
	if client.tls.records.unsent != nil {
		t.Fatal("the record waits for the sender")
	}
	must.Get(io.ReadFull(server, make([]byte, 1)))(t)
}
