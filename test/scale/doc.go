// Package scale tests a hub with many shops, for the figures of docs/reference/benchmarks.md.
//
// The hub is a hopwire process, so that its memory and CPU time are its own. The shops are brokers
// in the test's process, each with a disk store and a duplex TLS bridge to the hub.
//
//	make scale CASE=shops SPOKES=250                  the figures for 250 shops
//	make scale CASE=shops FLAGS='-connector routed'   with another connector in the shops
//	make scale CASE=shops FLAGS=-own-ids              with a client id for each shop's subscriber
//	HOPWIRE_CLIENTS=own-broker make scale CASE=shops  with one client id, on separate sites
//	make scale CASE=shops FLAGS=-stay                 keeps the network running, with a console
//	make scale CASE=shops FLAGS='-profile DIR'        writes the hub's profiles of each phase
//	make scale CASE=fleet DEVICES=5000                MQTT devices behind a hub
//	make scale CASE=clients CLIENTS=5000              client ids in a triangle
//	make scale CASE=sizing                            the loop's share, and the memory of a queue
package scale
