// Package routing tests routing between Hopwire brokers on random simulated meshes, and measures
// the cost of demand. "go test -v ./test/routing" prints the figures. The flags -seeds and -first
// select the meshes, unless HOPWIRE_SEEDS is set. Each test then plays a share of those seeds.
package routing
