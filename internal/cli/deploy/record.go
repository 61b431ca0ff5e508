package deploy

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/manage"
	"hopwire/internal/server/deployed"
)

// These paths repeat those of host.sh.
const (
	confDir        = "/etc/hopwire"
	deploymentsDir = "/var/lib/hopwire-deploy/deployments"
)

// The format of a record rises when an earlier release would misread the record.
const (
	clusterFormat = 1
	// migratedFormat is for migrated hosts. Release 0.10.0 would look for their files in confDir.
	migratedFormat = 2
	newestFormat   = migratedFormat
)

// maxChanges limits the changes that a record lists.
const maxChanges = 50

// The states of a deployment on a host. An unfinished one has none.
const (
	stateDone   = "done"
	stateFailed = "failed"
)

// digests has the digests of some files, by name.
type digests map[string]string

func digestsOf(f files) digests {
	all := digests{}
	for name, data := range f {
		all[name] = deployed.Digest(data)
	}
	return all
}

// record describes one deployment on one host. It contains no secret. All hosts have the same
// record, apart from Files, ReplacedPackage and Links.
type record struct {
	Format int `json:"format"`
	deployed.Record
	// Previous is the ID of the deployment to which a rollback returns.
	Previous string `json:"previous,omitempty"`
	// Restores is the ID of the deployment to which this one returns, if it is a rollback.
	Restores string `json:"restores,omitempty"`
	// Content is a digest of the whole folder. It lets a later run complete the deployment on the
	// hosts that the first run has left out.
	Content string   `json:"content,omitempty"`
	Changes []string `json:"changes,omitempty"`
	// Package is what --package has offered, such as "hopwire 0.10.0", and ReplacedPackage what this
	// host had instead.
	Package         string `json:"package,omitempty"`
	ReplacedPackage string `json:"replacedPackage,omitempty"`
	// Shared names those of Files that are copies of shared files.
	Shared []string `json:"shared,omitempty"`
	// Sources has the cluster.PublicSources, by path. It is empty for files that a host was found
	// with.
	Sources map[string]string `json:"sources,omitempty"`
	// Links are the bridges that a migrated host had before the deployment, such as "to mq2".
	Links []string `json:"links,omitempty"`

	state string
}

// entry returns the name of the record's folder on a host. The names sort by number.
func (r *record) entry() string { return fmt.Sprintf("%06d-%s", r.Number, r.ID) }

// dir returns where a host keeps the files of a deployment that is done.
func (r *record) dir() string { return deploymentsDir + "/" + r.entry() + "/conf" }

func (r *record) String() string {
	return fmt.Sprintf("deployment %d by %.100s at %s", r.Number, r.Author,
		timeText(time.UnixMilli(r.TimeMs)))
}

func timeText(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// hosts returns the cluster's hosts at the time of the deployment, or nil if those are unknown.
func (r *record) hosts() []string {
	c, err := cluster.Parse("", []byte(r.Sources[cluster.RecordFile]))
	if err != nil {
		return nil
	}
	return c.Hosts
}

func compareRecords(a, b *record) int {
	return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.TimeMs, b.TimeMs),
		cmp.Compare(a.ID, b.ID))
}

// newestOf returns nil if all records are nil.
func newestOf(all ...*record) (newest *record) {
	for _, r := range all {
		if r != nil && (newest == nil || compareRecords(r, newest) > 0) {
			newest = r
		}
	}
	return newest
}

// parseRecord returns nil for a damaged record, which then counts as missing. The names in a record
// become paths, on the hosts and in the folder, so they are checked here.
func parseRecord(data []byte) *record {
	var r record
	if json.Unmarshal(data, &r) != nil || r.Number < 1 || r.Number > 1<<40 ||
		!regexp.MustCompile(`^\w{1,64}$`).MatchString(r.ID) {
		return nil
	}
	for name := range r.Files {
		if !cluster.IsFileName(name) {
			return nil
		}
	}
	return &r
}

// noteRecords reads the result of report_records.
func (h *host) noteRecords(r reports) error {
	h.current = parseRecord(r["current"])
	texts := map[string][]byte{} // by their paths below deploymentsDir
	for line := range strings.Lines(string(r["records"])) {
		path, text, _ := strings.Cut(strings.TrimPrefix(line, deploymentsDir+"/"), ":")
		texts[path] = append(texts[path], text...)
	}
	for _, path := range slices.Sorted(maps.Keys(texts)) {
		if kept := parseRecord(texts[path]); kept != nil && path == kept.entry()+"/record.json" {
			kept.state = strings.TrimSpace(string(texts[kept.entry()+"/state"]))
			h.records = append(h.records, kept)
		}
	}
	if h.current != nil && h.current.Format > newestFormat {
		return fmt.Errorf("%s has a deployment that a newer Hopwire has recorded; use that version",
			h.name)
	}
	if h.current != nil {
		// A run may have been killed just before it noted the state.
		if kept := h.record(h.current.ID); kept != nil {
			kept.state = stateDone
		}
	}
	h.keptPackages = strings.Fields(r.text("packages"))
	return nil
}

// record returns the host's record with an ID, or nil.
func (h *host) record(id string) *record {
	i := slices.IndexFunc(h.records, func(r *record) bool { return r.ID == id })
	if i < 0 {
		return nil
	}
	return h.records[i]
}

func (h *host) runs(r *record) bool { return r != nil && h.current != nil && h.current.ID == r.ID }

// newestRunning returns the newest deployment that a host runs, or nil.
func (d *deployment) newestRunning() (newest *record) {
	for _, h := range d.hosts {
		newest = newestOf(newest, h.current)
	}
	return newest
}

// newestBegun is newestRunning with the deployments that have failed or are unfinished.
func (d *deployment) newestBegun() *record {
	newest := d.newestRunning()
	for _, h := range d.hosts {
		newest = newestOf(newest, newestOf(h.records...))
	}
	return newest
}

// newRecord returns the record that follows last, which may be nil.
func (d *deployment) newRecord(last *record) *record {
	r := &record{Format: clusterFormat}
	if d.isMigrated {
		r.Format = migratedFormat
	}
	r.Deployment = manage.Deployment{Number: 1, ID: newID(), Cluster: newID(), Author: d.Author,
		TimeMs: d.begun.UnixMilli()}
	if last != nil {
		r.Number = last.Number + 1
		r.Cluster = last.Cluster
	}
	if running := newestOf(d.newestRunning(), d.found); running != nil {
		r.Previous = running.ID
	}
	return r
}

func newID() string { return strings.ToLower(rand.Text()[:12]) }

// chooseRecord decides whether this run is a new deployment, or completes the last one.
func (d *deployment) chooseRecord() error {
	sources, err := d.sources()
	if err != nil {
		return err
	}
	content, err := d.contentDigest(sources)
	if err != nil {
		return err
	}
	last := newestOf(d.memory.Last, d.newestBegun())
	if last != nil && last.Content == content && !slices.ContainsFunc(d.hosts, last.isLeftBy) {
		d.record = last
		return nil
	}
	// Hosts that were set up without a record get one for what they have, so that there is a way back.
	isChanged := func(h *host) bool { return h.isSetUp() && h.hasChanges() }
	if last == nil && slices.ContainsFunc(d.hosts, isChanged) {
		found := d.newRecord(nil)
		found.Author = "unknown"
		found.Changes = []string{"the files that were found on the hosts"}
		d.found = found
		last = found
	}
	d.record = d.newRecord(last)
	d.record.Content = content
	d.record.Sources = sources
	d.record.Package = d.offered
	d.record.Changes = firstChanges(d.changes(nil))
	d.record.Shared, err = d.cluster.SharedNames()
	if d.found != nil {
		d.found.Shared = d.record.Shared
	}
	return err
}

// isLeftBy reports whether a host's steps go beyond this deployment, although the folder is the
// same. They may overwrite an edit on the host, or install another package.
func (r *record) isLeftBy(h *host) bool {
	replacesPackage := h.newPackage != "" && h.oldPackage != "" && h.newPackage != r.Package
	return replacesPackage || (h.runs(r) && h.hasChanges())
}

func firstChanges(all []string) []string {
	if len(all) <= maxChanges {
		return all
	}
	return append(all[:maxChanges:maxChanges], fmt.Sprintf("and %d more", len(all)-maxChanges))
}

func (d *deployment) sources() (map[string]string, error) {
	all := map[string]string{}
	for _, path := range cluster.PublicSources {
		data, err := d.cluster.Content(path)
		if err != nil {
			return nil, err
		}
		if data != nil {
			all[path] = publicPart(path, data)
		}
	}
	return all, nil
}

// publicPart keeps a key that somebody has put beside a certificate from reaching the hosts.
func publicPart(path string, data []byte) string {
	if path == cluster.RecordFile {
		return string(data)
	}
	key := regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*-----\r?\n?`)
	return string(key.ReplaceAll(data, nil))
}

// contentDigest includes the hosts that this run leaves out.
func (d *deployment) contentDigest(sources map[string]string) (string, error) {
	all := map[string]digests{"": sources}
	for _, name := range d.cluster.Hosts {
		f, err := d.cluster.Files(name)
		if err != nil && slices.Contains(d.Hosts, name) {
			return "", err
		}
		all[name] = digestsOf(f)
	}
	text, err := json.Marshal(all) // it sorts the keys
	return deployed.Digest(text), err
}

// openEntry adds the call that begins a deployment on a host, which then has some files.
func (h *host) openEntry(s *script, r *record, has digests) {
	own := *r
	own.Files = has
	own.Links = h.before.links
	own.ReplacedPackage = ""
	if h.newPackage != "" {
		own.ReplacedPackage = h.oldPackage
	} else if begun := h.record(r.ID); begun != nil { // an interrupted run has installed the package
		own.ReplacedPackage = begun.ReplacedPackage
	}
	text, _ := json.MarshalIndent(own, "", "  ") // its fields are numbers and texts
	s.send(append(text, '\n'), "open_entry", r.entry())
}
