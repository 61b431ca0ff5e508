package search

import (
	"runtime"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
)

func textMessage(text string) *message.Message {
	return &message.Message{Body: message.TextBody, Content: primitive.AppendText(nil, text)}
}

func TestCaseIsIgnoredAcrossTheEndOfAWindow(t *testing.T) {
	const found = "ÄÖ😀Ü"
	x := must.Get(NewMatcher(operate.MessageFilter{Grep: "äö😀ü", IgnoreCase: true}))(t)
	for before := windowBytes - len(found) - 1; before <= windowBytes+1; before++ {
		m := textMessage(strings.Repeat("a", before) + found + "z")
		if _, text, after := x.excerpt(m); !x.MatchesStored(m) || text != found || after != "z" {
			t.Errorf("after %d bytes, the excerpt is %q and %q", before, text, after)
		}
	}
}

func TestSearchingATextDoesNotCopyIt(t *testing.T) {
	x := must.Get(NewMatcher(operate.MessageFilter{Grep: "é", IgnoreCase: true}))(t)
	m := textMessage(strings.Repeat("A", 2<<20) + "É")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	matches := x.MatchesStored(m)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; !matches || allocated > 1<<20 {
		t.Errorf("it matches: %v, and has allocated %d bytes", matches, allocated)
	}
}
