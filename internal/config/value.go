package config

import (
	"strings"

	"hopwire/internal/config/schema"
)

// value resolves and checks the value of an attribute, and reports it if it is not supported. what
// names the setting. If the result is false, the attribute counts as not set; after a problem, its
// position is muted as well.
func (b *builder) value(a *schema.Attribute, written string, at Pos, what string) (string, bool) {
	value, ok := b.doc.ResolveSetting(a.Name, written, at)
	if ok && strings.Contains(value, "#{") {
		value, ok = b.evaluate(a, value, at, what)
	}
	if !ok {
		return "", false
	}
	if spelled, ok := springBooleans[strings.ToLower(strings.TrimSpace(value))]; ok &&
		a.Type == schema.Bool {
		value = spelled
	}
	if err := a.Check(value); err != nil {
		nearest, accepted := a.Clamp(value)
		if !accepted {
			b.Problem(at, "%s: %v", what, err).Fix("%s", b.suggest(value, a.Choices, "correct the value"))
			b.Mute(at)
			return "", false
		}
		if a.Status == schema.Supported {
			b.Notice(at, Warning, Differs, "%s: %v", what, err).So("%s is used", nearest).
				Fix("set a value in that range")
		}
		value = nearest
	}
	b.noteUse(a, value, at, what)
	b.warnCredentialSlips(a, setting{text: value, pos: at, written: written}, what)
	return value, true
}

// springBooleans are the other spellings that Spring has for true and false.
var springBooleans = map[string]string{"1": "true", "on": "true", "yes": "true", "0": "false",
	"off": "false", "no": "false"}

// noteUse reports a valid value if it asks for something that is not supported.
func (b *builder) noteUse(a *schema.Attribute, value string, at Pos, what string) {
	if a.Since > 517 {
		b.newer = append(b.newer, setting{text: a.Name, pos: at})
	}
	if !a.IsDefault(value, b.compat) && (a.Without == "" || !strings.EqualFold(value, a.Without)) {
		b.use(at, a.Status, what, a.Gap)
	}
}

// evaluate replaces the #{...} expressions of a value.
func (b *builder) evaluate(a *schema.Attribute, value string, at Pos, what string) (string, bool) {
	result, err := b.doc.Evaluate(value)
	// Falling back to a default would silently change the broker's name or its directories.
	needed := a.Default != "" || strings.Contains(strings.ToLower(a.Name), "directory")
	switch {
	case a.Status != schema.Supported && (err != nil || result.Null):
		if err != nil {
			b.use(at, a.Status, what, a.Gap)
		}
		return "", false
	case a.Lenient && (err != nil || result.Null):
		b.Notice(at, Warning, Differs, "%s has no value that Hopwire can evaluate", what).
			So("%s is used", a.Default).Fix("write the value itself")
		return "", false
	case err != nil:
		b.Problem(at, "%s: %v", what, err).
			Fix("write the value itself, or a placeholder such as ${NAME:default}")
	case result.Unset != "" && result.Null && needed:
		b.Problem(at, "%s has no value, because %s is not set", what, result.Unset).
			Fix("set it, or add a default with ?:")
	default:
		if result.Unset != "" {
			b.Risk(at, "%s uses %s, which is not set", what, result.Unset).
				So("the expression gives no value, as in ActiveMQ").Fix("set it, or add a default with ?:")
		}
		return result.Text, !result.Null
	}
	b.Mute(at)
	return "", false
}
