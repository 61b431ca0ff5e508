package record

import (
	"errors"
	"slices"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

func TestAHeaderWithInvalidBandsIsMalformed(t *testing.T) {
	h := &store.Header{Destination: message.Destination{Kind: message.Queue, Name: "q"},
		DeliveredBelow: 1}
	beyond := []byte{0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 1} // the first of the next band
	for name, bands := range map[string][]byte{
		"band 0":             {0, 2, 1, 0, 0},
		"band 11":            {11, 2, 1, 0, 0},
		"a band twice":       {3, 2, 1, 0, 0, 3, 2, 1, 0, 0},
		"a cut band":         {3, 2, 1},
		"Reserved beyond it": slices.Concat([]byte{3}, beyond, []byte{1, 0, 0}),
		"a mark beyond it":   slices.Concat([]byte{3, 2, 1, 1, 1, 'p'}, beyond, []byte{0}),
	} {
		got, err := DecodeHeader(1, append(AppendHeader(nil, h), bands...))
		if !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
