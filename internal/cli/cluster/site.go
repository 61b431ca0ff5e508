package cluster

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"time"
)

// The attributes of <replicatedStore> that take their values from members.properties.
const (
	membersAttribute  = `members="${group.members}"`
	learnersAttribute = `learners="${group.learners}"`
)

func (c *Cluster) addSecondSite(hosts []string) error {
	if c.Kind != Replicated {
		return inputErrorf("only a replicated group has a second site, and this is a mesh")
	}
	before := len(c.Hosts)
	err := c.addHosts(hosts)
	c.SecondSite = append(c.SecondSite, c.Hosts[before:]...)
	return err
}

// AddSecondSite is Add for hosts that are learners.
func (c *Cluster) AddSecondSite(hosts []string, now time.Time) (Result, error) {
	older := c.Hosts
	err := c.addSecondSite(hosts)
	if err != nil {
		return Result{}, err
	}
	edited, err := c.filesWithLearners(older)
	if err != nil {
		return Result{}, err
	}
	return c.writeAdded(len(older), edited, now)
}

// withLearners gives an activemq.xml the learners of members.properties, unless it has learners.
func withLearners(xml string) string {
	if strings.Contains(xml, "learners=") {
		return xml
	}
	return strings.ReplaceAll(xml, membersAttribute, membersAttribute+"\n          "+learnersAttribute)
}

// filesWithLearners applies withLearners to the shared activemq.xml and to that of some hosts.
func (c *Cluster) filesWithLearners(hosts []string) (edited []file, err error) {
	copied, err := c.readDigests()
	if err != nil {
		return nil, err
	}
	paths := []string{SharedFolder + "/" + BrokerFile}
	for _, host := range hosts {
		paths = append(paths, confPath(host, BrokerFile))
	}
	for _, path := range paths {
		f, err := c.read(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		xml := withLearners(string(f.data))
		if !strings.Contains(xml, learnersAttribute) {
			return nil, inputErrorf("%s has its own list of members or learners; write %s %s into its"+
				" <replicatedStore>", filepath.Join(c.Dir, path), membersAttribute, learnersAttribute)
		}
		if copied[BrokerFile] == digest(f.data) { // Update must not take this for the operator's edit
			copied[BrokerFile] = digest([]byte(xml))
		}
		edited = append(edited, file{path, []byte(xml), f.mode})
	}
	return append(edited, copied.file()), nil
}
