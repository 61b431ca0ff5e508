package config

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"hopwire/internal/config/spring"
)

// minCheckPeriod keeps a broker from spending its time on rereading the file.
const minCheckPeriod = 100 * time.Millisecond

// checkPeriod binds the runtimeConfigurationPlugin.
func (b *builder) checkPeriod(plugin *bean) time.Duration {
	period := plugin.millis("checkPeriod")
	if period <= 0 {
		b.Notice(plugin.pos, NotSupported, Risk, "<%s> has no checkPeriod", plugin.el.Name).
			So("the file is never reloaded").Fix("set checkPeriod, in milliseconds")
		return 0
	}
	return max(period, minCheckPeriod)
}

// LoadAgain is Load for a running broker. It refuses pipes, which could block forever on a second
// read.
func LoadAgain(path string, opts Options) (*Config, error) {
	opts.ReadFile = spring.ReadRegularFile
	return Load(path, opts)
}

// ReadRegularFile reads a file that a configuration names, up to the size limit. It refuses pipes.
func ReadRegularFile(path string) ([]byte, error) { return spring.ReadRegularFile(path) }

// SamePlugins reports whether two files have the same plugins with the same settings, apart from
// the users and permissions that they list.
func (b *Broker) SamePlugins(other *Broker) bool {
	return b.Authorization.sameSource(other.Authorization) &&
		slices.EqualFunc(b.source.many("plugins"), other.source.many("plugins"), func(x, y *bean) bool {
			return x.el == y.el && (x.el.Name == "simpleAuthenticationPlugin" ||
				x.el.Name == "authorizationPlugin" || len(x.differences(y)) == 0)
		})
}

// Differences returns the sorted names of the attributes and elements of <broker> that differ
// between two files. It compares values after placeholder substitution, and ignores layout,
// comments and the order of attributes.
func (b *Broker) Differences(other *Broker) []string { return b.source.differences(other.source) }

func (n *bean) differences(other *bean) []string {
	names := map[string]bool{}
	same := func(x, y *bean) bool { return x.el == y.el && len(x.differences(y)) == 0 }
	for _, pair := range [][2]*bean{{n, other}, {other, n}} {
		for name, mine := range pair[0].values {
			if theirs, has := pair[1].values[name]; !has || mine.text != theirs.text {
				names[name] = true
			}
		}
	}
	for name, mine := range n.props {
		if !slices.EqualFunc(mine, other.props[name], same) {
			names[name] = true
		}
	}
	for name, theirs := range other.props {
		if len(theirs) != len(n.props[name]) {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// Same reports whether two connectors are equal apart from their position in the file.
func (n *Network) Same(other *Network) bool {
	moved := *n
	moved.Pos = other.Pos
	return reflect.DeepEqual(&moved, other)
}
