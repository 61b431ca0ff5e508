//go:build !race

package wait

const slowdown = 1
