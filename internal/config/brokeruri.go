package config

import (
	"os"
	"strings"

	"hopwire/internal/config/spring"
	"hopwire/internal/netio/address"
)

const (
	brokerScheme = "broker:"
	// brokerURIName stands in positions where a file's name would. The URI itself may hold secrets.
	brokerURIName = "broker URI"
)

// IsBrokerURI reports whether Load and Inspect take a path for a broker URI: it begins with
// "broker:", and no file has that name.
func IsBrokerURI(path string) bool {
	if !strings.HasPrefix(path, brokerScheme) {
		return false
	}
	_, err := os.Stat(path)
	return err != nil
}

// ParseBrokerURI reads ActiveMQ's configuration without a file:
//
//	broker:(tcp://localhost:61616,network:static:tcp://b:61616)/name?persistent=false
//
// Members are transport connectors, or network connectors after "network:". The path is the
// broker's name, and the options are attributes of <broker>. Without parentheses, options belong to
// the last member, as in ActiveMQ. The error is of type Problems.
func ParseBrokerURI(uri string, opts Options) (*Config, error) {
	return usable(inspectBrokerURI(uri, opts.withDefaults()))
}

func inspectBrokerURI(uri string, o *Options) (*Config, Problems) {
	root, err := brokerElement(uri)
	if err != nil {
		return nil, Problems{{Pos: Pos{File: brokerURIName}, Text: err.Error(),
			Fix: "write it like broker:(tcp://localhost:61616)/name?persistent=false"}}
	}
	return inspectTree(root, address.Shown(uri), o)
}

// brokerElement returns the <broker> element that a broker URI stands for.
func brokerElement(uri string) (*spring.Node, error) {
	// Each part gets a column of its own, which is not shown, so that a problem mutes only that part.
	at := Pos{File: brokerURIName}
	members, tail, err := brokerMembers(strings.TrimPrefix(strings.TrimSpace(uri), brokerScheme))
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
