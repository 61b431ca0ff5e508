package uri

import (
	"strings"

	"hopwire/internal/config/finding"
	"hopwire/internal/config/spring"
	"hopwire/internal/netio/address"
)

// BrokerScheme begins a URI that is a whole configuration.
const BrokerScheme = "broker:"

// BrokerElement returns the <broker> element that a broker URI stands for.
func BrokerElement(text string, at finding.Pos) (*spring.Node, error) {
	// Each part gets a column of its own, which is not shown, so that a problem mutes only that part.
	members, tail, err := brokerMembers(strings.TrimPrefix(strings.TrimSpace(text), BrokerScheme))
	if err != nil {
		return nil, err
	}
	path, query, _ := strings.Cut(tail, "?")
	options, err := address.Options(query)
	if err != nil {
		return nil, err
	}
	if name := strings.TrimPrefix(path, "/"); name != "" {
		options = append(options, Option{Name: "brokerName", Value: name})
	}
	root := &spring.Node{Name: "broker", Raw: "broker", Pos: at}
	last := make(map[string]int)
	for i, o := range options {
		last[o.Name] = i
	}
	for i, o := range options {
		at.Col++
		if last[o.Name] == i {
			if strings.HasPrefix(o.Value, "#") { // not a reference to a bean
				o.Value = "#" + o.Value
			}
			root.Attrs = append(root.Attrs, spring.Attr{Name: o.Name, Value: o.Value, Pos: at})
		}
	}
	for _, m := range members {
		if !strings.Contains(m, ":") && address.CutsSecret(text) {
			return nil, address.ErrCutSecret
		}
		at.Col++
		kind := "transportConnector"
		for _, prefix := range []string{"network", "proxy"} {
			if rest, ok := strings.CutPrefix(m, prefix+":"); ok {
				kind, m = prefix+"Connector", rest
			}
		}
		list := root.Child(kind + "s")
		if list == nil {
			list = &spring.Node{Name: kind + "s", Raw: kind + "s", Pos: at}
			root.Children = append(root.Children, list)
		}
		list.Children = append(list.Children, &spring.Node{Name: kind, Raw: kind, Pos: at,
			Attrs: []spring.Attr{{Name: "uri", Value: m, Pos: at}}})
	}
	return root, nil
}

// brokerMembers splits what follows "broker:" into the connectors, which may be none, and the rest.
func brokerMembers(rest string) (members []string, tail string, err error) {
	rest = strings.TrimPrefix(rest, "//")
	if tail, ok := strings.CutPrefix(rest, "()"); ok {
		return nil, tail, nil
	}
	if rest == "" || rest[0] == '?' || rest[0] == '/' {
		return nil, rest, nil
	}
	return address.Members(rest)
}
