// Package scale tests a hub with many shops, for the figures of docs/reference/benchmarks.md.
//
// The hub is a hopwire process, so that its memory and CPU time are its own. The shops are brokers
// in the test's process, each with a disk store and a duplex TLS bridge to the hub.
//
//	make shops SPOKES=250                    the figures for 250 shops
//	make shops FLAGS='-connector routed'     with another connector in the shops
//	make shops FLAGS=-stay                   keeps the network running, with the hub's console
//	make shops FLAGS='-profile DIR'          writes the hub's profiles of each phase
//	make fleet DEVICES=5000                  MQTT devices behind a hub; make scale is shops and fleet
//	make sizing                              the event loop's share, and the memory of a queue
package scale
