package options

import (
	"cmp"
	"reflect"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
)

func TestPropertiesOfARealBroker(t *testing.T) {
	o := FromProperties("#\n#Mon Nov 30 00:29:53 UTC 2026\nconsumerTTL=2\n" +
		"suppressDuplicateQueueSubscriptions=true\nlocalUri=vm\\://netE\nprefetchSize=500\n" +
		"consumerPriorityBase=-7\nmessageTTL=-1\nclientIdToken=_\n" +
		"uri=static\\:(tcp\\://127.0.0.1\\:62012)\n" +
		"destinationFilter=ActiveMQ.Advisory.Consumer.Topic.NET.>\nsyncDurableSubs=true\n" +
		"dynamicallyIncludedDestinations=[topic\\://NET.>, queue\\://x?forceDurable\\=true]\n" +
		"advisoryAckPercentage=what\nname=ncsync\nbrokerName=netE\n")
	want := Default(5)
	want.Name, want.ConsumerTTL, want.MessageTTL, want.PrefetchSize = "ncsync", 2, -1, 500
	want.Routed = false
	want.SuppressDuplicateQueueSubscriptions, want.ConsumerPriorityBase = true, -7
	want.DestinationFilter = "ActiveMQ.Advisory.Consumer.Topic.NET.>"
	want.DynamicallyIncluded = []message.Destination{topic("NET.>"), queue("x")}
	want.SyncDurableSubs, want.ForceDurable = true, want.DynamicallyIncluded[1:]
	if !reflect.DeepEqual(o, want) {
		t.Errorf("got  %+v\nwant %+v", o, want)
	}
}

func TestSettingsAreSentToThePeerButCredentialsAreNot(t *testing.T) {
	o := Default(6)
	o.Name, o.Duplex, o.StaticBridge, o.MessageTTL = "n:=# \\é", true, true, 9
	o.Excluded = []message.Destination{queue("a.>"), topic("b")}
	o.UserName, o.Password, o.RemotePassword = "u", "secret", "secret"
	o.InDoubtTimeout = NeverTimeout
	o.DestinationFilter = "ActiveMQ.Advisory.Consumer.>"
	text := o.Properties(message.BrokerInfo{ID: "ID:netB", Name: "netB", URL: "tcp://netB:61616"})
	if strings.Contains(text, "secret") {
		t.Errorf("a password travels:\n%s", text)
	}
	got := FromProperties(text)
	o.UserName, o.Password, o.RemotePassword = "", "", ""
	if !reflect.DeepEqual(got, o) {
		t.Errorf("got  %+v\nwant %+v\n%s", got, o, text)
	}
}

func TestASmallPrefetchDoesNotNarrowTheAdvisoryWindowOnEitherSide(t *testing.T) {
	for _, c := range []struct{ prefetch, advisory, want int32 }{
		{1, 0, 1000}, {1000, 0, 1000}, {5000, 0, 5000}, {1, 1, 1}, {1000, 7, 7},
	} {
		o := Default(5)
		o.PrefetchSize = c.prefetch
		o.AdvisoryPrefetchSize = c.advisory
		sent := FromProperties(o.Properties(message.BrokerInfo{}))
		onActiveMQ := cmp.Or(sent.AdvisoryPrefetchSize, sent.PrefetchSize)
		if o.AdvisoryPrefetch() != c.want || onActiveMQ != c.want {
			t.Errorf("%+v: the window is %d here and %d on ActiveMQ", c, o.AdvisoryPrefetch(), onActiveMQ)
		}
	}
}

func TestTheLoginOfADuplexBridgeArrivesUnchanged(t *testing.T) {
	o := Default(5)
	o.UserName, o.Password, o.RemoteUserName, o.RemotePassword = "own", "x", "peer", " a=ä "
	got := FromProperties(o.Properties(message.BrokerInfo{}) + o.LoginProperties())
	if user, password := got.RemoteLogin(); user != "peer" || password != o.RemotePassword {
		t.Errorf("%q with %q", user, password)
	}
	if got := WithoutPasswords("name=n\npassword=p\nremotePassword=q"); got != "#\nname=n\n" {
		t.Errorf("an advisory would publish %q", got)
	}
}

func TestSetByAttributeName(t *testing.T) {
	o := Default(5)
	for _, c := range [][2]string{{"networkTTL", "3"}, {"messageTTL", "5"}, {"inDoubtTimeout",
		"never"}, {"initialReconnectDelay", "250"}, {"alwaysSyncSend", "FALSE"}} {
		if known, err := o.Set(c[0], c[1]); !known || err != nil {
			t.Errorf("%s: %v %v", c[0], known, err)
		}
	}
	if o.ConsumerTTL != 3 || o.MessageTTL != 5 || o.InDoubtTimeout != NeverTimeout ||
		o.InitialReconnectDelay != 250*time.Millisecond || o.AlwaysSyncSend {
		t.Errorf("%+v", o)
	}
	if known, _ := o.Set("nonsense", "1"); known {
		t.Error("nonsense is known")
	}
	if _, err := o.Set("prefetchSize", "many"); err == nil {
		t.Error("many is a number")
	}
}

func TestInDoubtTimeoutForEverHasTwoNames(t *testing.T) {
	for _, c := range []struct {
		text string
		want time.Duration
	}{{"-1", NeverTimeout}, {" -1 ", NeverTimeout}, {"never", NeverTimeout}, {"1", time.Millisecond},
		{"300000", 5 * time.Minute}} {
		text, want := c.text, c.want
		o := Default(5)
		if _, err := o.Set("inDoubtTimeout", text); err != nil || o.InDoubtTimeout != want {
			t.Errorf("%q: %v, %v, want %v", text, o.InDoubtTimeout, err, want)
		}
		if err := o.Validate(); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
	for _, text := range []string{"0", "-2"} {
		o := Default(5)
		if _, err := o.Set("inDoubtTimeout", text); err == nil && o.Validate() == nil {
			t.Errorf("%q is taken as %v", text, o.InDoubtTimeout)
		}
	}
}
