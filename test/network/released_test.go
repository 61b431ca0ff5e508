package network

import (
	"encoding/base64"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim/script"
)

// everyCommand makes brokers send each kind of command of level 4.
const everyCommand = `
broker hub hubLinks=1
broker a
broker b rights=(net:r:Q)
broker c
link a=hub
link b=hub
link c->hub
run 1s
make a Q
connect a as D will=status
filter D $share/g/jobs
filter D config
connect hub as P clean
publish P config text=on retain
run 1s
delete a Q
publish P jobs
run 1s
filter D $share/g/jobs remove
run 1s
cut a-hub
publish D status text=alone retain
run 1s
heal a-hub
run 10s
filter P status
run 1s
publish D status text=up retain
disconnect D
run 1s
publish P config text=off
run 1s
connect b as D
run 15m
connect a as W work=1s
filter W $share/g/jobs qos=1
connect b as S clean
run 2s
publish S jobs n=4 every=1s
run 3001ms
restart hub
run 40s
connect hub as P clean
publish P jobs
run 100ms
restart a
run 40s
broker x
broker y
link x=c ttl=2
link y=c ttl=2
run 1s
sub x Consumer.A.VirtualTopic.T as V
run 1s
`

// released is what released brokers send in that script. Add to it, but do not change it. A #
// stands for a time or a random number, and … for any text.
var released = []string{
	`hopwire/4 terms {"Connector":"NC",…}`,
	`hopwire/4 connectors? …`,
	`hopwire/4 connectors-since #`,
	`hopwire/4 connector {"from":"ID:x","to":"ID:c","dialled":true,"version":#,"terms":{…}}`,
	`hopwire/4 hears []`,
	`hopwire/4 hears ["ID:b"]`,
	`hopwire/4 role spoke`,
	`hopwire/4 role guarded`,
	`hopwire/4 role relay`,
	`hopwire/4 queues? `,
	`hopwire/4 queues ["Q"]`,
	`hopwire/4 sync 1`,
	`hopwire/4 synced 1`,
	`hopwire/4 gone Q`,
	`hopwire/4 direct […]`,
	`hopwire/4 flood-check #`,
	`hopwire/4 flood-checked #`,
	`hopwire/4 flood-arrived #`,
	`hopwire/4 share-query {"group":"$share/g/jobs","via":["ID:b"],"keys":"…"}`,
	`hopwire/4 share-consumed {"group":"$share/g/jobs","keys":"…"}`,
	`hopwire/4 share-returned {"group":"$share/g/jobs","keys":"…"}`,
	`hopwire/4 share-settle #`,
	`hopwire/4 share-settled #`,
	`hopwire/4 share-hello spoke`,
	`hopwire/4 share-hello other`,
	`hopwire/4 share-ask $share/g/jobs`,
	`hopwire/4 share-forget $share/g/jobs`,
	`hopwire/4 share-offer {"group":"$share/g/jobs"}`,
	`hopwire/4 share-offer {"group":"$share/g/jobs","topic":"jobs","routes":[{"path":["ID:a"],…}]}`,
	`hopwire/4 mqtt .{"role":"relay"}`,
	`hopwire/4 mqtt .{"claim":{"clientId":"D","state":"connecting","stamp":#,` +
		`"previews":true,"will":4021243806677341149},"id":#,"echo":true,"hops":64}`,
	`hopwire/4 mqtt .{"echoed":#}`,
	`hopwire/4 mqtt .{"note":{"clientId":"D","offer":{…}},"to":["ID:b"],"hops":64}`,
	`hopwire/4 mqtt .{"release":"D"}`,
	`hopwire/4 demand .{"role":"listed"}`,
	`hopwire/4 demand .{"notice":{"key":#},"id":#,"echo":true,"hops":64}`,
	`hopwire/4 demand .{"echoed":#}`,
	`hopwire/4 failover .{"role":"listed"}`,
	`hopwire/4 virtual-home {"name":"Consumer.A.VirtualTopic.T","broker":"ID:x","time":#,` +
		`"spans":[{"maxHops":64}]}`,
	`hopwire/4 groups .{"clock":#}`,
	"hopwire/4 retained # # 0 H\x00",
	"hopwire/4 retained # # 0 S\x00",
	"hopwire/4 retained # # 0 W\x06config",
	"hopwire/4 retained # # 0 U\x06config",
	"hopwire/4 retained # # 0 E…\x03\x06config…onD\x06config",
	"hopwire/4 retained # # 0 N&\x02\x06status\x01\x1c\x01\x00\x01\x00…\x04ID:a\x04ID:a",
	"hopwire/4 retained # # 0 G\x06status",
	`message jobs session=1 cluster=["$share/g/jobs" "ID:a"] target=hopwire:loan:0:0 arrival=0 …`,
	`message config session=1 cluster=["ID:b"] target=hopwire:successor:#:# arrival=0 …`,
	`message status session=-3 … arrival=1700000# …ActiveMQ.MQTT.Connection…e105e619926edfcb-…`,
	"properties …\nhopwireRouted=true\n…",
}

// sentInEveryCommand plays that script, and returns the commands as released has them.
func sentInEveryCommand(t *testing.T) (sent []string) {
	s := script.New(script.Options{})
	s.World().Tap(func(_, _ string, cmd any) {
		switch c := cmd.(type) {
		case *message.ControlCommand:
			sent = append(sent, withDecodedChunk(t, c.Command))
		case *message.BrokerInfo:
			sent = append(sent, "properties "+c.NetworkProperties)
		case *message.Message:
			sent = append(sent, fmt.Sprintf("message %s session=%d cluster=%q target=%v arrival=%d %s",
				c.Destination.Name, c.ID.Producer.Session, c.Extras().Cluster, c.Extras().TargetConsumer,
				c.Arrival, c.Properties))
		}
	})
	if _, err := s.Play(everyCommand); err != nil {
		t.Fatal(err)
	}
	return sent
}

func withDecodedChunk(t *testing.T, text string) string {
	if !strings.HasPrefix(text, "hopwire/4 retained ") {
		return text
	}
	start := strings.LastIndex(text, " ") + 1
	chunk, err := base64.StdEncoding.DecodeString(text[start:])
	if err != nil {
		t.Errorf("%q: %v", text, err)
	}
	return text[:start] + string(chunk)
}

func TestLevel4KeepsItsBytes(t *testing.T) {
	sent := sentInEveryCommand(t)
	wildcards := strings.NewReplacer("#", `\d+`, "…", ".*")
	for _, want := range released {
		pattern := regexp.MustCompile("(?s)^" + wildcards.Replace(regexp.QuoteMeta(want)) + "$")
		if !slices.ContainsFunc(sent, pattern.MatchString) {
			t.Errorf("no broker has sent %q", want)
		}
	}
}

func TestEachKindOfCommandIsPinnedAndDescribed(t *testing.T) {
	const page = "../../docs/contributing/bridge-protocol.md"
	described, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	pinned := strings.Join(released, "\n")
	for _, text := range sentInEveryCommand(t) {
		rest, isLevel4 := strings.CutPrefix(text, "hopwire/4 ")
		if !isLevel4 {
			continue
		}
		kind, _, _ := strings.Cut(rest, " ")
		if !strings.Contains(pinned, "hopwire/4 "+kind+" ") {
			t.Fatalf("add an example of %q to released", kind)
		}
		if !strings.Contains(string(described), "| `"+kind) {
			t.Fatalf("add a row for %q to %s", kind, page)
		}
	}
}
