// Package scaffold provides the configurations that a new user starts with: the conf directory of
// hopwire init, from which that of the packages is made, and the broker that runs without a file.
package scaffold

import (
	"crypto/rand"
	_ "embed" // for the files of conf
	"errors"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
)

var (
	//go:embed conf/activemq.xml
	brokerFile []byte
	//go:embed conf/credentials.properties
	credentialsFile []byte
	//go:embed conf/member.xml
	memberFile string
)

// file is one file of a conf directory.
type file struct {
	name string
	text []byte
	mode os.FileMode
}

// Write creates dir/conf and returns the paths of its files, activemq.xml first. If one of them
// exists, nothing is written and the error matches os.ErrExist.
func Write(dir string) (paths []string, err error) {
	return write(dir, []file{{"activemq.xml", brokerFile, 0o644},
		{"credentials.properties", credentialsFile, 0o600}})
}

// The addresses of the group that WriteGroup configures, separated by commas.
const (
	groupClients = "tcp://127.0.0.1:61616,tcp://127.0.0.1:61617,tcp://127.0.0.1:61618"
	groupMembers = "tcp://127.0.0.1:61619,tcp://127.0.0.1:61620,tcp://127.0.0.1:61621"
)

// OfferedInactivityMs is the wireFormat.offeredInactivityDuration in the files of several brokers.
const OfferedInactivityMs = 2000

// GroupURL returns the URL for the clients of the group that WriteGroup configures.
func GroupURL() string { return ClientURL(groupClients, OfferedInactivityMs) }

// ClientURL returns the failover: URL for a list of brokers with this inactivity limit.
//
// Without connectionTimeout, a client waits 30 s for an address that does not answer. Without
// soTimeout, ActiveMQ's client waits for ever in the TLS handshake with a frozen broker. But if a
// read times out within a frame, that client takes the next byte for the start of a new frame. So
// its inactivity monitor must close the connection first. The monitor checks once in each period,
// and gives up at the third check after the last byte. One more second allows for a late timer.
func ClientURL(addresses string, inactivityMs int64) string {
	return fmt.Sprintf("failover:(%s)?nested.connectionTimeout=2000&nested.soTimeout=%d", addresses,
		3*inactivityMs+1000)
}

// WriteGroup is Write for three members of a replicated store, with a new securityToken.
func WriteGroup(dir string) (paths []string, err error) {
	var files []file
	token, clients := rand.Text(), strings.Split(groupClients, ",")
	for i, bind := range strings.Split(groupMembers, ",") {
		n := strconv.Itoa(i + 1)
		text := strings.NewReplacer("@N@", n, "@BIND@", bind, "@MEMBERS@", groupMembers,
			"@TOKEN@", token, "@CLIENTS@", clients[i]).Replace(memberFile)
		files = append(files, file{"member-" + n + ".xml", []byte(text), 0o600})
	}
	return write(dir, files)
}

func write(dir string, files []file) (paths []string, err error) {
	conf := filepath.Join(dir, "conf")
	if err := os.MkdirAll(conf, 0o755); err != nil {
		return nil, err
	}
	for _, file := range files {
		path := filepath.Join(conf, file.name)
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, file.mode)
		if err == nil {
			paths = append(paths, path)
			_, err = f.Write(file.text)
			err = errors.Join(err, f.Close())
		}
		if err != nil {
			for _, created := range paths {
				os.Remove(created)
			}
			return nil, err
		}
	}
	return paths, nil
}

// DefaultBroker returns the configuration of hopwire start without a file. Its data directory does
// not depend on the working directory, so that a restart finds the same messages.
func DefaultBroker() (string, error) {
	base := os.Getenv("XDG_DATA_HOME")
	if !filepath.IsAbs(base) && runtime.GOOS == "windows" {
		base = os.Getenv("LocalAppData")
	}
	if !filepath.IsAbs(base) {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("the default broker has no data directory: %w; set XDG_DATA_HOME, or"+
				" name a configuration file", err)
		}
		base = filepath.Join(home, ".local", "share")
	}
	return fmt.Sprintf(defaultBroker, html.EscapeString(filepath.Join(base, "hopwire"))), nil
}

// defaultBroker is formatted with the data directory. It has no WebSocket connector, which any page
// in the user's browser could reach.
const defaultBroker = `<broker xmlns="http://activemq.apache.org/schema/core"
    brokerName="localhost" dataDirectory="%s" schedulerSupport="true">
  <transportConnectors>
    <transportConnector name="openwire" uri="tcp://127.0.0.1:61616"/>
    <transportConnector name="stomp" uri="stomp://127.0.0.1:61613"/>
    <transportConnector name="mqtt" uri="mqtt://127.0.0.1:1883"/>
    <transportConnector name="amqp" uri="amqp://127.0.0.1:5672"/>
  </transportConnectors>
</broker>`
