package policyview

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/config/schema"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

var (
	queue = message.Destination{Kind: message.Queue, Name: "orders"}
	topic = message.Destination{Kind: message.Topic, Name: "prices"}
)

func TestEverySupportedSettingOfAPolicyEntryIsShown(t *testing.T) {
	// These select the destinations, or are other spellings of a setting that is shown.
	shown := []string{"queue", "topic", "tempQueue", "tempTopic", "destination",
		"messageGroupMapFactoryType", "inactiveTimoutBeforeGC", "advisdoryForFastProducers"}
	for _, s := range slices.Concat(Settings(policy.Unconfigured(), queue),
		Settings(policy.NewEntry(), topic)) {
		shown = append(shown, s.Name)
		if !s.IsDefault || s.Value == "" || s.Meaning == "" {
			t.Errorf("%+v", s)
		}
	}
	entry := schema.ElementNamed("policyEntry")
	for _, a := range entry.Attributes {
		if a.Status == schema.Supported && !slices.Contains(shown, a.Name) {
			t.Errorf("attribute %s is not shown", a.Name)
		}
	}
	for _, p := range entry.Properties {
		if p.Status == schema.Supported && !slices.Contains(shown, p.Name) {
			t.Errorf("property %s is not shown", p.Name)
		}
	}
}

func TestChangedSettingsAreMarkedAndResolvedForTheDestination(t *testing.T) {
	e := policy.NewEntry()
	e.Memory.LimitBytes = 4 << 20
	e.DeadLetter = policy.NewDeadLetter(policy.DeadLetterIndividual)
	e.DeadLetter.Expiration = time.Hour
	e.Prefetch.Topic = 5 // it says nothing about a queue
	var changed []string
	for _, s := range Settings(e, queue) {
		if !s.IsDefault {
			changed = append(changed, s.Name+" "+s.Value)
		}
	}
	want := []string{"memoryLimit 4.0 MiB",
		"deadLetterStrategy to queue://ActiveMQ.DLQ.Queue.orders, kept for 1h0m0s"}
	if !slices.Equal(changed, want) {
		t.Errorf("%q", changed)
	}
}
