package channels

import "testing"

func TestPartsKeepTheirReleasedPrefixesAndTheirLimit(t *testing.T) {
	var p Parts
	for _, c := range []struct {
		body, text string
		valid      bool
	}{
		{".one", "one", true},
		{"+abc", "", true}, {".def", "abcdef", true},
		{"+abc", "", true}, {".defg", "", false},
		{"", "", false},
		{".next", "next", true},
	} {
		if text, valid := p.Add(c.body, 7); text != c.text || valid != c.valid {
			t.Errorf("Add(%q) = %q, %t; want %q, %t", c.body, text, valid, c.text, c.valid)
		}
	}
}
