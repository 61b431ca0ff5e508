// Package costs checks that an operator's requests stay cheap on a large broker.
//
// The requests come from the product's own tables: the commands from hopwire --help, the routes
// from the OpenAPI document, and the MBeans' operations and attributes from Jolokia's list. A new
// command, route or class of MBean fails the tests until it has a row here.
//
// Each request runs on a broker of one size, and on a broker with ten times the messages, clients,
// destinations and policies. CI compares the allocations. make bench-requests compares the
// CPU times, also with ActiveMQ's, and shows for how long each request delays other clients.
package costs
