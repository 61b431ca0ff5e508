package sharing

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

func TestTheStoredFormOfMemberRoutesStays(t *testing.T) {
	const sample = `{"version":1,"peer":"b","peerName":"shop","connector":"NC","dialled":true,` +
		`"routes":[{"path":["c","b"],"topics":["jobs.*"],"excluded":["jobs.x"],"hops":1,` +
		`"limited":true}]}`
	var r record
	if err := json.Unmarshal([]byte(sample), &r); err != nil {
		t.Fatal(err)
	}
	r.Routes[0].Members, r.Routes[0].Window = 2, 20
	if got := string(r.withoutWindows()); got != sample || r.Version != recordVersion ||
		!r.Routes[0].valid(r.Peer) {
		t.Errorf("the sample is stored as %s", got)
	}
}

func TestInvalidRoutesAreRefusedBeforeTheyHaveAnEffect(t *testing.T) {
	l := &link{Link: &channels.Link{Channel: &network.Channel{Peer: "b", Forwards: true}}}
	routesOf := func(topic, route string) string {
		return `{"group":"$share/g/t","topic":"` + topic + `","routes":[` + route + `]}`
	}
	table := &Table{Runtime: &core.Runtime{ID: "a"}}
	withSelector := func(group string) string {
		return `{"group":"` + group + `","topic":"t","selector":"x = 1","routes":[{"path":["b"]}]}`
	}
	unselective := network.NewJMSSubscription("", "g", true).GroupName(topicNamed("t"), "")
	const good = `{"path":["b"],"topics":["t"],"hops":1}`
	for _, body := range []string{"", "[]", `{"group":"g"}`,
		`{"group":"$share/` + strings.Repeat("g", maxNameBytes) + `"}`,
		routesOf("", good), routesOf("t,u", good), routesOf("ActiveMQ.Advisory.Queue", good),
		routesOf("t", `null`), routesOf("t", `{"path":["c"]}`),
		routesOf("t", `{"path":["b"],"hops":65}`), routesOf("t", `{"path":["b"],"window":-1}`),
		withSelector("$share/g/t"), withSelector(unselective),
		routesOf("t", `{"path":[`+strings.Repeat(`"c",`, maxHops)+`"b"]}`),
	} {
		if table.onRoutes(l, body) {
			t.Errorf("%.80s is accepted", body)
		}
	}
}

func TestAnInvalidCommandAboutLoansIsRefused(t *testing.T) {
	commandWith := func(bytes int) string {
		return string(encode(keysCommand{Group: "$share/g/t", Keys: make([]byte, bytes)}))
	}
	for _, body := range []string{"", "[]", `{"group":"g"}`, `{"group":"$share/g/t","keys":"?"}`,
		commandWith(keyBytes - 1), commandWith((keysPerCommand + 1) * keyBytes)} {
		if _, _, valid := parseKeys(body); valid {
			t.Errorf("%.80s is accepted", body)
		}
	}
	largest := commandWith(keysPerCommand * keyBytes)
	if _, keys, valid := parseKeys(largest); !valid || len(keys) != keysPerCommand {
		t.Errorf("the largest command has %d keys, valid: %t", len(keys), valid)
	}
	table := &Table{}
	forwards := &link{Link: &channels.Link{Channel: &network.Channel{Forwards: true}}}
	receives := &link{Link: &channels.Link{Channel: &network.Channel{Receives: true}}}
	if table.onQuery(forwards, largest) || table.onReply(receives, largest, true) ||
		table.onSettle(receives, "1") || table.onSettle(forwards, "x") {
		t.Error("a command in the wrong direction, or without a number, is accepted")
	}
}

type sentCommands struct{ texts []string }

func (s *sentCommands) Room() bool { return true }

func (s *sentCommands) Send(c message.Command) {
	if control, ok := c.(*message.ControlCommand); ok {
		s.texts = append(s.texts, control.Command)
	}
}

func TestAQueryFitsWhateverTheNameOfItsGroupAndThePathOfItsMessage(t *testing.T) {
	var out sentCommands
	l := &link{Link: &channels.Link{Channel: &network.Channel{Out: &out}}}
	l.batches = []*batch{{kind: kindQuery, group: "$share/" + strings.Repeat("<", maxNameBytes-7),
		via:  slices.Repeat([]message.BrokerID{message.BrokerID(strings.Repeat("b", 9000))}, 9),
		keys: make([]loanKey, keysPerCommand)}}
	l.sendBatches()
	_, body, _ := network.ParseLevel4(out.texts[0])
	if _, _, valid := parseKeys(body); !valid || len(body) > maxCommandBytes {
		t.Errorf("the command has %d bytes, valid: %t", len(body), valid)
	}
}
