// Package routing tries routing between Hopwire brokers on simulated meshes drawn from seeds, and
// measures what demand costs. "go test -v ./test/routing" prints the figures; -seeds and -first say
// which meshes are tried.
package routing
