package main

import (
	"net"
	"strings"

	"hopwire/openwire"
)

// branch is an XA transaction on a connection of its own. Package client has no XA, so it speaks
// OpenWire directly.
type branch struct {
	conn    net.Conn
	frames  *openwire.FrameReader
	unread  [][]byte
	decoder *openwire.Decoder
	encoder *openwire.Encoder

	name     string // of the connection, and the global transaction id
	id       *openwire.XATransactionId
	commands int32
	sent     int64
}

func beginXA(url, name string) *branch {
	x := &branch{conn: must(net.Dial("tcp", strings.TrimPrefix(url, "tcp://"))), name: name,
		id: &openwire.XATransactionId{FormatID: 9, GlobalTransactionID: []byte(name),
			BranchQualifier: []byte("b")}}
	x.frames = openwire.NewFrameReader(x.conn)
	ours := must(openwire.NewHello(openwire.MaxVersion, openwire.DefaultHelloOptions()))
	must(x.conn.Write(must(ours.AppendFrame(nil))))
	format := must(openwire.Negotiate(ours, must(openwire.DecodeHello(x.nextFrame()))))
	x.decoder, x.encoder = openwire.NewDecoder(format), openwire.NewEncoder(format)

	x.write(&openwire.ConnectionInfo{BaseCommand: x.command(), ClientID: name,
		ConnectionID: &openwire.ConnectionId{Value: name}})
	receive[*openwire.Response](x)
	x.write(&openwire.SessionInfo{SessionID: &openwire.SessionId{ConnectionID: name, Value: 1}})
	x.write(&openwire.ProducerInfo{ProducerID: x.producer()})
	x.step(openwire.TransactionBegin)
	receive[*openwire.Response](x)
	return x
}

func (x *branch) consumeOne(queue string) {
	from := &openwire.Destination{Type: openwire.TypeQueue, PhysicalName: queue}
	consumer := &openwire.ConsumerId{ConnectionID: x.name, SessionID: 1, Value: 1}
	x.write(&openwire.ConsumerInfo{ConsumerID: consumer, Destination: from, PrefetchSize: 1})
	m := receive[*openwire.MessageDispatch](x).Message
	x.write(&openwire.MessageAck{Destination: from, TransactionID: x.id, ConsumerID: consumer,
		AckType: openwire.AckIndividual, LastMessageID: m.MessageID, MessageCount: 1})
}

func (x *branch) send(queue string, content []byte) {
	x.sent++
	x.write(&openwire.Message{Type: openwire.TypeBytesMessage, ProducerID: x.producer(),
		Destination: &openwire.Destination{Type: openwire.TypeQueue, PhysicalName: queue},
		MessageID:   &openwire.MessageId{ProducerID: x.producer(), ProducerSequenceID: x.sent},
		Priority:    4, Persistent: true, TransactionID: x.id, Content: content})
}

// prepare prepares the branch and disconnects.
func (x *branch) prepare() {
	x.step(openwire.TransactionEnd)
	receive[*openwire.Response](x)
	x.step(openwire.TransactionPrepare)
	receive[*openwire.IntegerResponse](x)
	check(x.conn.Close())
}

func (x *branch) step(kind byte) {
	x.write(&openwire.TransactionInfo{BaseCommand: x.command(), TransactionID: x.id, Type: kind,
		ConnectionID: &openwire.ConnectionId{Value: x.name}})
}

func (x *branch) producer() *openwire.ProducerId {
	return &openwire.ProducerId{ConnectionID: x.name, SessionID: 1, Value: 1}
}

func (x *branch) command() openwire.BaseCommand {
	x.commands++
	return openwire.BaseCommand{CommandID: x.commands, ResponseRequired: true}
}

func (x *branch) write(command openwire.DataStructure) {
	must(x.conn.Write(must(x.encoder.Append(nil, command))))
}

func (x *branch) nextFrame() []byte {
	if len(x.unread) == 0 {
		x.unread = must(x.frames.ReadBatch())
	}
	frame := x.unread[0]
	x.unread = x.unread[1:]
	return frame
}

// receive skips commands until one of type T arrives.
func receive[T openwire.DataStructure](x *branch) T {
	for {
		switch command := must(x.decoder.Decode(x.nextFrame())).(type) {
		case *openwire.ExceptionResponse:
			panic(command.Exception)
		case T:
			return command
		}
	}
}
