package load

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// A frame of the floor is the length of its body in four bytes, one of these kinds, and the body.
const (
	floorPing      = iota // asks for a confirmation
	floorSubscribe        // is confirmed too
	floorMessage
	floorConfirm
	floorAck

	floorHeaderBytes = 5
)

func appendFloorFrame(to []byte, kind byte, body []byte) []byte {
	return append(append(binary.BigEndian.AppendUint32(to, uint32(len(body))), kind), body...)
}

// floorClient is a client of ServeFloor.
type floorClient struct{ *conn }

func (c floorClient) write(kind byte, body []byte) error {
	c.out = appendFloorFrame(c.out, kind, body)
	return nil
}

func (c floorClient) read(kind byte) ([]byte, error) {
	header, err := c.next(floorHeaderBytes)
	if err != nil {
		return nil, err
	}
	if got := header[floorHeaderBytes-1]; got != kind {
		return nil, fmt.Errorf("a frame of kind %d, want %d", got, kind)
	}
	size := int(binary.BigEndian.Uint32(header))
	if size == 0 {
		return nil, nil
	}
	return c.next(size)
}

func (c floorClient) greet() error { return errors.Join(c.write(floorPing, nil), c.confirmation()) }

func (c floorClient) announce() error { return nil }

func (c floorClient) subscribe() error { return c.write(floorSubscribe, nil) }

func (c floorClient) send([]byte) error { return errors.New("the floor confirms every send") }

func (c floorClient) request(body []byte) error { return c.write(floorMessage, body) }

func (c floorClient) confirmation() error {
	_, err := c.read(floorConfirm)
	return err
}

func (c floorClient) receive() ([]byte, error) {
	body, err := c.read(floorMessage)
	return body, errors.Join(err, c.write(floorAck, nil))
}
