package config

import (
	"fmt"
	"strings"

	"hopwire/internal/config/schema"
)

// checkProtocolOptions notes the options of a transport connector that belong to other protocols.
func (b *builder) checkProtocolOptions(u *URI, at Pos) {
	scheme := schema.SchemeNamed(u.Scheme)
	for _, o := range u.Options {
		name, prefixed := strings.CutPrefix(o.Name, "transport.")
		if !prefixed || scheme == nil || !scheme.IsForOtherProtocol(name) {
			continue
		}
		what := fmt.Sprintf("option %s of %s", o.Name, u)
		if own := schema.OptionsAt("client").Option(name); own != nil && scheme.IsOpenWire() {
			b.noteUse(own, o.Value, at, what) // ActiveMQ's OpenWire has an option of the same name
		} else {
			b.Harmless(at, "%s has no effect", what).
				So("it applies only to protocols that this connector does not serve")
		}
	}
}
