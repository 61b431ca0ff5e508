//go:build race

package wait

// slowdown is at the low end of what the race detector costs.
const slowdown = 4
