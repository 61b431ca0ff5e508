package channels

import (
	"encoding/json"

	"hopwire/internal/broker/network/peers"
)

// newsCommand has a peers.News in JSON.
const newsCommand = "retired"

// spreadNews carries the news of retired brokers between the directory and the neighbours.
func (t *Table) spreadNews() {
	t.Handle(newsCommand, t.onNews)
	t.Opened.Add(func(l *Link) {
		for _, n := range t.directory.AllNews() {
			sendNews(l, n)
		}
	})
	t.directory.Announced.Add(func(n peers.News) {
		for _, l := range t.all {
			sendNews(l, n)
		}
	})
}

func sendNews(l *Link, n peers.News) {
	body, _ := json.Marshal(n) // it cannot fail for these types
	l.Send(newsCommand, string(body))
}

func (t *Table) onNews(l *Link, body string) (valid bool) {
	var n peers.News
	if json.Unmarshal([]byte(body), &n) != nil || !n.IsValid() {
		return false
	}
	if l.Trusted { // retiring a peer releases messages in doubt, whatever their queues
		t.directory.Hear(n)
	}
	return true
}
