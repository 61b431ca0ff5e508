package network

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"hopwire/internal/sim/script"
)

// backlog is a destination whose messages have one size.
type backlog struct {
	name  string
	bytes int
}

// crossedBytes returns how much of each backlog has crossed a slow link while all had messages.
func crossedBytes(t *testing.T, buffer int, backlogs ...backlog) (crossed []int) {
	const bytesPerSecond, bytesEach = 128_000, 8_000_000
	text := fmt.Sprintf("broker a\nbroker b\nlink a=b\nbandwidth a-b bytes=%d buffer=%d\n",
		bytesPerSecond, buffer)
	for i, b := range backlogs {
		text += fmt.Sprintf("sub b %s as C%d\n", b.name, i)
	}
	text += "run 1s\n"
	for i, b := range backlogs {
		text += fmt.Sprintf("send a %s as P%d n=%d body=%d volatile\n", b.name, i,
			3*bytesEach/2/b.bytes, b.bytes)
	}
	text += fmt.Sprintf("run %ds\ncount\n", 1+len(backlogs)*bytesEach/bytesPerSecond)
	out, err := script.New(script.Options{}).Play(text)
	counts := regexp.MustCompile(`C\d got (\d+)`).FindAllStringSubmatch(out, -1)
	if err != nil || len(counts) != len(backlogs) {
		t.Fatalf("%s (%v) in this script:\n%s", out, err, text)
	}
	for i, b := range backlogs {
		n, _ := strconv.Atoi(counts[i][1]) // the pattern has only digits
		crossed = append(crossed, n*b.bytes)
	}
	return crossed
}

func expectEqualShares(t *testing.T, buffer int, backlogs ...backlog) {
	t.Run(fmt.Sprint(buffer, backlogs), func(t *testing.T) {
		t.Parallel()
		crossed := crossedBytes(t, buffer, backlogs...)
		for i, a := range backlogs {
			for j, b := range backlogs {
				// One message may be under way, and a small message's headers take a fifth of its bytes.
				if crossed[i]+max(a.bytes, b.bytes) < crossed[j]*3/4 {
					t.Errorf("%v has had %d bytes, and %v %d", a, crossed[i], b, crossed[j])
				}
			}
		}
	})
}

func TestBacklogsShareASlowLinkEquallyInBytes(t *testing.T) {
	sizes := []int{1000, 15_000, 100_000, 600_000, 2_000_000}
	for i, small := range sizes {
		for j, large := range sizes[i:] {
			buffer := []int{4000, 65536}[j%2]
			expectEqualShares(t, buffer, backlog{"A", small}, backlog{"B", large})
			expectEqualShares(t, buffer, backlog{"topic://A", large}, backlog{"B", small})
			expectEqualShares(t, buffer, backlog{"topic://A", large}, backlog{"topic://B", small})
		}
	}
	expectEqualShares(t, 4000, backlog{"A", 15_000}, backlog{"B", 100_000}, backlog{"C", 2_000_000})
	expectEqualShares(t, 4000, backlog{"A", 30_000}, backlog{"B", 500_000}, backlog{"C", 2_000_000})
	expectEqualShares(t, 4000, backlog{"topic://A", 5000}, backlog{"topic://B", 600_000},
		backlog{"C", 12_000})
}
