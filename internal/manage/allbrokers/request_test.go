package allbrokers

import (
	"context"
	"io"
	"strings"
	"testing"
)

// fixedAnswer is a peer that answers every request with the same text.
type fixedAnswer string

func (a fixedAnswer) Open(context.Context, string, []byte, string) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(string(a))), nil
}

func TestAPeerMayNotSendMoreItemsThanItWasAskedFor(t *testing.T) {
	const three = fixedAnswer(`{"total":1,"items":[{},{},{}]}`)
	for limit, isRefused := range map[int]bool{0: false, 2: true, 3: false} {
		page, err := getPage[Durable](t.Context(), three, "/durables", nil, limit)
		if (err != nil) != isRefused || (err == nil && len(page.Items) != 3) {
			t.Errorf("with the limit %d: %+v, %v", limit, page, err)
		}
	}
}
