package load

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"slices"
)

const (
	// deviceWave is how many devices act at once. It is within mosquitto's listen backlog.
	deviceWave = 100
	// devicesPerAddress keeps each source address far from running out of ports.
	devicesPerAddress = 5000
)

// Devices connects n MQTT clients with clean sessions to a broker on this machine, and subscribes
// each to its own filter dev/N/#. Then each publishes to dev/N/t and receives that message. It
// calls measure after each of the two phases.
func Devices(ctx context.Context, addr string, n int, measure func()) error {
	var all []*mqtt
	defer func() {
		for _, c := range all {
			_ = c.socket.Close() // nothing is left to write
		}
	}()
	for len(all) < n {
		first := len(all)
		for i := first; i < min(n, first+deviceWave); i++ {
			c, err := dialDevice(ctx, addr, i)
			if err != nil {
				return fmt.Errorf("device %d: %w", i, err)
			}
			all = append(all, c)
		}
		if err := each(all[first:], (*mqtt).connect, (*mqtt).connected, (*mqtt).subscribe,
			(*mqtt).confirmation); err != nil {
			return err
		}
	}
	measure()
	for wave := range slices.Chunk(all, deviceWave) {
		err := each(wave, func(c *mqtt) error { return c.send([]byte("on")) }, func(c *mqtt) error {
			_, err := c.receive()
			return err
		})
		if err != nil {
			return err
		}
	}
	measure()
	return nil
}

// Visit connects the MQTT device with a number, subscribes it as Devices does, and disconnects it.
func Visit(ctx context.Context, addr string, number int) error {
	c, err := dialDevice(ctx, addr, number)
	if err != nil {
		return err
	}
	defer c.socket.Close()
	return each([]*mqtt{c}, (*mqtt).greet, (*mqtt).subscribe, (*mqtt).confirmation,
		(*mqtt).disconnect)
}

func dialDevice(ctx context.Context, addr string, i int) (*mqtt, error) {
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(2+i/devicesPerAddress))}
	socket, err := (&net.Dialer{LocalAddr: from}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	_ = socket.(*net.TCPConn).SetLinger(0) // closing it then frees its port at once
	deadline, _ := ctx.Deadline()
	_ = socket.SetDeadline(deadline) // it fails only on a closed socket
	c := &conn{socket: socket, idle: func() {}, name: fmt.Sprint("device-", i)}
	c.in = bufio.NewReaderSize(c, 64)
	return &mqtt{conn: c, o: Options{Dest: fmt.Sprintf("topic://dev/%d/#", i)},
		topic: mqttText(fmt.Sprintf("dev/%d/t", i))}, nil
}

// each lets all devices take a step before any takes the next.
func each(devices []*mqtt, steps ...func(*mqtt) error) error {
	for _, step := range steps {
		for _, c := range devices {
			err := step(c)
			if err == nil {
				err = c.flush()
			}
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
		}
	}
	return nil
}
