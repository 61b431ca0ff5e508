package config

import (
	"os"
	"strings"

	"hopwire/internal/config/uri"
	"hopwire/internal/netio/address"
)

// brokerURIName stands in positions where a file's name would. The URI itself may hold secrets.
const brokerURIName = "broker URI"

// IsBrokerURI reports whether Load and Inspect take a path for a broker URI: it begins with
// "broker:", and no file has that name.
func IsBrokerURI(path string) bool {
	if !strings.HasPrefix(path, uri.BrokerScheme) {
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

func inspectBrokerURI(text string, o *Options) (*Config, Problems) {
	root, err := uri.BrokerElement(text, Pos{File: brokerURIName})
	if err != nil {
		return nil, Problems{{Pos: Pos{File: brokerURIName}, Text: err.Error(),
			Fix: "write it like broker:(tcp://localhost:61616)/name?persistent=false"}}
	}
	return inspectTree(root, address.Shown(text), o)
}
