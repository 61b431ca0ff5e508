// Package shipped reads the network settings from the files that Hopwire gives its users, so that
// the random tests run what users run. It needs the source tree, and so works only in tests.
package shipped

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Settings are the parts of a file that decide where messages go, as a script writes them.
type Settings struct {
	// Policy is the destinationPolicy element on one line, or "" if the file has none.
	Policy string
	// Link has the attributes of the network connector, without its name, address and login.
	Link string
	// Duplex is false if each broker of a pair needs a connector.
	Duplex bool
}

// Names lists the files that Read knows.
var Names = []string{"mesh", "chart", "init", "pair"}

// sources has the templates of each file, below the root of the source tree.
var sources = map[string][]string{
	"mesh": {"internal/cli/cluster/templates/host/activemq.xml",
		"internal/cli/cluster/templates/host/mesh.xml"},
	"chart": {"packaging/helm/hopwire/templates/_activemq.tpl"},
	"init":  {"internal/cli/scaffold/conf/activemq.xml"},
	"pair":  {"examples/pair/a.xml"},
}

// Read returns the settings of one of the Names.
func Read(name string) (Settings, error) {
	all, err := readAll()
	if err != nil {
		return Settings{}, err
	}
	s, ok := all[name]
	if !ok {
		return s, fmt.Errorf("%q is none of the files %v", name, Names)
	}
	return s, nil
}

var readAll = sync.OnceValues(func() (map[string]Settings, error) {
	root, err := findRoot()
	if err != nil {
		return nil, err
	}
	all := map[string]Settings{}
	for name, paths := range sources {
		var text []byte
		for _, path := range paths {
			part, err := os.ReadFile(filepath.Join(root, path))
			if err != nil {
				return nil, err
			}
			text = append(text, part...)
		}
		if all[name], err = parse(string(text)); err != nil {
			return nil, fmt.Errorf("%s: %w", paths[0], err)
		}
	}
	return all, nil
})

// findRoot returns the closest directory with a go.mod, from the current one upwards.
func findRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
	}
	return "", errors.New("the current directory is not in Hopwire's source tree")
}

// ownAttributes are those of a connector that differ in each installation.
var ownAttributes = []string{"name", "uri", "userName", "password"}

func parse(text string) (s Settings, err error) {
	// Without the chart's actions, all of its branches remain, and its values are empty.
	text = regexp.MustCompile(`(?s)\{\{.*?\}\}`).ReplaceAllString(text, "")

	policy := regexp.MustCompile(`(?s)<destinationPolicy>.*</destinationPolicy>`).FindString(text)
	policy = regexp.MustCompile(`(?s)<!--.*?-->`).ReplaceAllString(policy, "")
	s.Policy = strings.Join(strings.Fields(policy), " ")

	connector := regexp.MustCompile(`(?s)<networkConnector .*?/>`).FindString(text)
	if connector == "" {
		return s, errors.New("it has no networkConnector")
	}
	for _, a := range regexp.MustCompile(`(\w+)="([^"]+)"`).FindAllStringSubmatch(connector, -1) {
		switch name, value := a[1], a[2]; {
		case name == "duplex":
			s.Duplex = value == "true"
		case name == "routing" && value == "true": // the links of a script route by default
		case !slices.Contains(ownAttributes, name):
			s.Link += " " + name + "=" + value
		}
	}
	return s, nil
}
