// Package plural formats counts and byte sizes for people.
package plural

import (
	"fmt"
	"strings"
)

// Number is the constraint for counts.
type Number interface{ ~int | ~int32 | ~int64 }

// Of returns a count with its noun: "1 message", "2 messages", "3 copies".
func Of[N Number](n N, one string) string {
	if n == 1 {
		return "1 " + one
	}
	if stem, ok := strings.CutSuffix(one, "y"); ok && !strings.HasSuffix(stem, "a") { // not "day"
		return fmt.Sprintf("%d %sies", n, stem)
	}
	return fmt.Sprintf("%d %ss", n, one)
}

// Form returns one if n is 1, and otherwise more.
func Form[N Number](n N, one, more string) string {
	if n == 1 {
		return one
	}
	return more
}

// Bytes formats a size with a unit: "17 B", "1.5 KiB", "716.8 MiB".
func Bytes(n int64) string {
	const units = "KMGT"
	if n < 1<<10 {
		return fmt.Sprintf("%d B", n)
	}
	f, u := float64(n)/(1<<10), 0
	for f >= 1024 && u < len(units)-1 {
		f, u = f/1024, u+1
	}
	return fmt.Sprintf("%.1f %ciB", f, units[u])
}
