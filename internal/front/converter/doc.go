// Package converter is the common part of the STOMP, MQTT and AMQP fronts. Like ActiveMQ's protocol
// converters, they translate their frames into the commands of an OpenWire client, so that logins,
// permissions, flow control and management are the same for all protocols.
//
// A front has three parts, which share no state:
//
//  1. Its session.Reader parses frames on the reader goroutine. It does the expensive work, such as
//     building a message.Message, and adds each frame to the batch as a struct that embeds
//     message.Header.
//  2. Its [Protocol] runs on the loop and holds the state of the connection. It gets those frames
//     and the broker's deliveries, and acts through a [Client].
//  3. Its session.Encoder turns the frames that the Protocol has queued into bytes, on the writer
//     goroutine.
//
// Package stomp is the shortest example.
package converter
