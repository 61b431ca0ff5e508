package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// DescribePolicies returns the policies and virtual destinations as lines of text. Those of two
// files are equal unless Differences names one of these elements.
func (b *Broker) DescribePolicies() (lines []string) {
	for _, name := range []string{"destinationPolicy", "destinationInterceptors"} {
		for _, child := range b.source.props[name] {
			var line strings.Builder
			child.describe(&line)
			lines = append(lines, line.String())
		}
	}
	return lines
}

func (n *bean) describe(to *strings.Builder) {
	to.WriteString(n.el.Name + "(")
	for _, name := range slices.Sorted(maps.Keys(n.values)) {
		fmt.Fprintf(to, "%s=%q ", name, n.values[name].text)
	}
	for _, name := range slices.Sorted(maps.Keys(n.props)) {
		for _, child := range n.props[name] {
			to.WriteString(name + "=")
			child.describe(to)
		}
	}
	to.WriteString(")")
}
