package survey

import "testing"

func FuzzCommandsAndReports(f *testing.F) {
	f.Add(command{report, 7, `{"id":"a","name":"a","peers":[{"id":"b"}],"view":{},"location":` +
		`{"others":[{"id":"c"}]},"steps":{"oneIn":1,"steps":[{"hops":2}]}}`}.String())
	f.Fuzz(func(t *testing.T, text string) {
		c, ok := parseCommand(text)
		if !ok {
			return
		}
		if again, ok := parseCommand(c.String()); !ok || again != c {
			t.Fatalf("%+v came back as %+v", c, again)
		}
		if r := decode(c.body); r != nil { // a broker passes reports on
			if again := decode(encode(r)); again == nil || encode(again) != encode(r) {
				t.Fatalf("%s came back as %+v", encode(r), again)
			}
		}
	})
}
