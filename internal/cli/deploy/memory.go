package deploy

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
)

// maxSeen limits the deployments that a folder remembers.
const maxSeen = 1000

// memory is what one copy of the folder has seen on the hosts. Git must not carry it to another
// copy, because git does not carry the secrets to which it also refers.
type memory struct {
	// Last is the newest deployment that the folder has begun or fetched.
	Last *record `json:"last,omitempty"`
	// Sources are those of the last deployment that a host has finished, or that was fetched.
	Sources map[string]string `json:"sources,omitempty"`
	// Seen has the IDs of the deployments whose changes the folder has had, oldest first.
	Seen  []string            `json:"seen,omitempty"`
	Hosts map[string]seenHost `json:"hosts,omitempty"`
	// Contents has the files of Hosts, by digest. Keys are never merged, so they are left out.
	Contents map[string][]byte `json:"contents,omitempty"`
}

// seenHost is what a host had when the folder last deployed to it, or fetched from it.
type seenHost struct {
	Deployment string  `json:"deployment,omitempty"` // its ID
	Files      digests `json:"files"`
}

// readMemory returns an empty memory for a folder that has none.
func readMemory(dir string) (*memory, error) {
	m := &memory{Hosts: map[string]seenHost{}}
	path := filepath.Join(dir, cluster.MemoryFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	if err != nil {
		return nil, command.FileError{Err: err}
	}
	if json.Unmarshal(data, m) != nil || m.Hosts == nil {
		return nil, command.UsageError(path + " is damaged; delete it, and run hopwire deploy --fetch")
	}
	if m.Last != nil { // its ID becomes a path on the hosts
		text, _ := json.Marshal(m.Last) // it has just been decoded
		m.Last = parseRecord(text)
	}
	return m, nil
}

func (m *memory) hasSeen(r *record) bool { return r != nil && slices.Contains(m.Seen, r.ID) }

func (m *memory) see(r *record) {
	if r != nil && !m.hasSeen(r) {
		m.Seen = append(m.Seen, r.ID)
		m.Seen = m.Seen[max(0, len(m.Seen)-maxSeen):]
	}
}

// seeHost notes the deployment that a host runs, and those that it has run before.
func (m *memory) seeHost(h *host) {
	for _, r := range h.records {
		if r.state == stateDone {
			m.see(r)
		}
	}
	m.see(h.current)
}

// saveMemory replaces the folder's memory in one step.
func (d *deployment) saveMemory() error {
	m := d.memory
	maps.DeleteFunc(m.Hosts,
		func(name string, _ seenHost) bool { return !slices.Contains(d.cluster.Hosts, name) })
	m.Contents = map[string][]byte{}
	for _, h := range m.Hosts {
		for name, digest := range h.Files {
			if data := d.contents[digest]; data != nil && name != d.cluster.KeyFile() {
				m.Contents[digest] = data
			}
		}
	}
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	path := filepath.Join(d.cluster.Dir, cluster.MemoryFile)
	next, err := os.CreateTemp(filepath.Dir(path), ".deployed-") // only its owner may read it
	if err != nil {
		return err
	}
	defer os.Remove(next.Name())
	_, err = next.Write(text)
	err = errors.Join(err, next.Sync(), next.Close())
	if err != nil {
		return err
	}
	return os.Rename(next.Name(), path)
}
