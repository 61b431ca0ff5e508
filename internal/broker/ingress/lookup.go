package ingress

import (
	"hopwire/internal/broker/conn"
	"hopwire/internal/domain/message"
)

// FindProducer returns one producer of a connection, or nil.
func (in *Ingress) FindProducer(c *conn.Conn, id message.ProducerID) *Producer {
	if sd := in.senders[c]; sd != nil {
		return sd.producers[id]
	}
	return nil
}
