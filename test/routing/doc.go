// Package routing tests routing between Hopwire brokers on random simulated meshes, and measures
// the cost of demand. "go test -v ./test/routing" prints the figures. The flags -seeds and -first
// select the meshes.
package routing
