package lists

import "testing"

func TestRecentKeepsTheLatestKeysAndForgetsOldOnes(t *testing.T) {
	r := Recent[int, int]{Size: 3}
	for n := range 20 {
		r.Put(n, -n)
		for key := max(0, n-2); key <= n; key++ {
			if value, ok := r.Get(key); !ok || value != -key {
				t.Fatalf("after %d, key %d has %d, %v", n, key, value, ok)
			}
		}
		if _, ok := r.Get(n - 6); ok {
			t.Fatalf("after %d, key %d is still there", n, n-6)
		}
	}
}
