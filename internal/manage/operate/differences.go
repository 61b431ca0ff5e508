package operate

import (
	"maps"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage"
)

// This file compares what the brokers of a network do to the messages of one destination. Sites
// differ on purpose, so a difference is a cause only if messages go missing or wait because of it.

// Treatment says what one broker does to the messages of a destination.
type Treatment struct {
	// Settings has values in words, by their names in activemq.xml. It lacks the attributes of the
	// policy that have their default. A value is "" if the asking broker may not learn it.
	Settings map[string]string `json:"settings"`
	// The other fields are those of inspect.Rules. The names may be "".
	HasTargets      bool   `json:"hasTargets,omitempty"`
	Source          string `json:"source,omitempty"`
	IsSourceBridged bool   `json:"sourceBridged,omitempty"`
	Unfed           string `json:"unfed,omitempty"`
}

// The names of the virtual destinations in Treatment.Settings, and their value if no rule applies.
const (
	VirtualTopicSetting = "virtualTopic"
	CompositeSetting    = "forwardTo"
	MirrorSetting       = "mirroredQueue"
	NoRule              = "none"
)

// WithholdNames removes the values that name other destinations.
func (t *Treatment) WithholdNames() {
	for _, name := range []string{CompositeSetting, MirrorSetting, "deadLetterStrategy"} {
		if value, has := t.Settings[name]; has && value != NoRule {
			t.Settings[name] = ""
		}
	}
}

// Treated is a broker that has described its Treatment.
type Treated struct {
	*Whereabouts
	*Treatment
}

// Difference is a setting in which brokers treat one destination differently.
type Difference struct {
	Setting string         `json:"setting"` // as activemq.xml names it
	Values  []SettingValue `json:"values"`  // the most common one first
}

// SettingValue is one value of a Difference, with the brokers that have it.
type SettingValue struct {
	Value   string   `json:"value"` // in words
	Brokers []string `json:"brokers"`
}

// Compare returns the settings in which the brokers differ, by name.
func Compare(brokers []Treated) (all []Difference) {
	settings := map[string]bool{}
	for _, b := range brokers {
		for name := range b.Settings {
			settings[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if values := valuesOfSetting(brokers, name); len(values) > 1 {
			all = append(all, Difference{Setting: name, Values: values})
		}
	}
	return all
}

func valuesOfSetting(brokers []Treated, setting string) (values []SettingValue) {
	byValue := map[string][]string{}
	for _, b := range brokers {
		value, isSet := b.Settings[setting]
		if !isSet {
			value = "the default"
		}
		if value != "" {
			byValue[value] = append(byValue[value], b.Broker)
		}
	}
	for _, value := range slices.Sorted(maps.Keys(byValue)) {
		slices.Sort(byValue[value])
		values = append(values, SettingValue{Value: value, Brokers: byValue[value]})
	}
	slices.SortStableFunc(values,
		func(x, y SettingValue) int { return len(y.Brokers) - len(x.Brokers) })
	return values
}

// maxWithoutRule limits the result of TopicsWithoutRule, because each topic costs a survey.
const maxWithoutRule = 3

// TopicsWithoutRule returns topics of a map to which clients publish on a broker that has no rule
// for them, although another broker has one. A topic that crosses a bridge may still reach that
// rule, so those that nobody takes come first.
func TopicsWithoutRule(m *Map) []string {
	var everywhere []string
	for _, b := range m.Brokers {
		if b.Report != nil {
			everywhere = append(everywhere, firstOf(b.Report.VirtualTopics, maxWildcards)...)
		}
	}
	everywhere = firstOf(slices.Compact(slices.Sorted(slices.Values(everywhere))), maxWildcards)
	var unheard, others []string
	for _, b := range m.Brokers {
		for i := 0; b.Report != nil && i < len(b.Report.Topics); i++ {
			u := &b.Report.Topics[i]
			name := ParseListed(u.Name)
			covers := func(rule string) bool { return policy.Matches(ParseListed(rule), name) }
			own := firstOf(b.Report.VirtualTopics, maxWildcards)
			lacksRule := !slices.ContainsFunc(own, covers) && slices.ContainsFunc(everywhere, covers)
			switch {
			case !u.IsPublished() || !lacksRule:
			case slices.Contains(unheard, u.Name) || slices.Contains(others, u.Name):
			case u.IsUnheard:
				unheard = firstOf(append(unheard, u.Name), maxWithoutRule)
			default:
				others = firstOf(append(others, u.Name), maxWithoutRule)
			}
		}
	}
	return firstOf(slices.Concat(unheard, others), maxWithoutRule)
}

// MissingRule returns the warning about a topic whose cause is RULE_MISSING, if c is such a cause.
func MissingRule(topic string, c *Cause) (f Finding, isMissing bool) {
	if c == nil || c.Reason != string(message.RuleMissing) {
		return Finding{}, false
	}
	f = WithheldTopic(topic, c)
	f.Severity = manage.Warning
	return f, true
}

// DiagnoseRules returns a cause if messages go missing or wait on a broker that lacks a virtual
// destination of the other brokers. Otherwise it returns found, which is the cause so far, or nil.
func DiagnoseRules(brokers []Treated, found *Cause) *Cause {
	if found != nil && found.Reason == string(message.NoConsumer) {
		return diagnoseComposite(brokers, found)
	}
	isGuess := found == nil || found.Reason == string(message.SimilarName)
	for _, lacking := range brokers {
		if isUsed := lacking.Unfed != "" || lacking.Topic.IsPublished(); !isGuess || !isUsed {
			continue
		}
		for _, rule := range topicRules {
			if having := missingItsMessages(brokers, lacking, rule.setting); having != "" {
				c := ruleMissing(lacking.Broker, having, rule.element,
					"what is published there is copied to no queue")
				c.Withheld = true
				return c
			}
		}
	}
	return found
}

// topicRules are the rules that copy the messages of a topic.
var topicRules = []struct{ setting, element string }{
	{VirtualTopicSetting, "<virtualTopic>"}, {CompositeSetting, "<compositeTopic>"}}

// missingItsMessages returns a broker whose rule would copy the messages that are published on the
// lacking broker, if these reached any broker with that rule. Otherwise it returns "".
func missingItsMessages(brokers []Treated, lacking Treated, setting string) (having string) {
	if lacking.Settings[setting] != NoRule {
		return ""
	}
	for _, b := range brokers {
		if b.Settings[setting] == NoRule {
			continue
		}
		switch isTopic := b.Topic != nil && lacking.Topic != nil; {
		case isTopic && !b.Topic.Misses(lacking.Topic), b.IsSourceBridged:
			return "" // the topic crosses a bridge, and that broker makes the copies
		case having != "":
		case isTopic && b.HasTargets, b.Source != "" && b.Source == lacking.Unfed:
			having = b.Broker
		}
	}
	return having
}

// diagnoseComposite explains messages without a consumer on a broker that does not forward them as
// the other brokers do.
func diagnoseComposite(brokers []Treated, found *Cause) *Cause {
	lacks := func(b Treated) bool {
		return b.Broker == found.Broker && b.Settings[CompositeSetting] == NoRule
	}
	having := slices.IndexFunc(brokers, func(b Treated) bool {
		return b.Settings[CompositeSetting] != NoRule && b.HasTargets
	})
	if having < 0 || !slices.ContainsFunc(brokers, lacks) {
		return found
	}
	c := ruleMissing(found.Broker, brokers[having].Broker, "composite destination",
		"they are not forwarded to its targets")
	c.Count = found.Count
	c.addStep("the rule does not apply to the messages that already wait, so move those")
	return c
}

func ruleMissing(lacking, having, rule, effect string) *Cause {
	c := &Cause{Broker: lacking, Reason: string(message.RuleMissing),
		Fix: "in the file of " + lacking + ", add the " + rule + " of " + having +
			"; unless the broker reloads its file, then " + manage.RestartAdvice(lacking)}
	c.summarize(lacking + " lacks the " + rule + " that " + having + " has, so " + effect)
	return c
}
