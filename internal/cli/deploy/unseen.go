package deploy

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/server/deployed"
)

// A host's change is unseen if merging it into the folder would change the folder. So a change that
// has come another way, such as by git pull, counts as seen.

// incoming is the result of merging the hosts' changes into the folder. Nothing is written yet.
type incoming struct {
	// files has the new content of the folder's files that change, by path. nil removes a file.
	files map[string][]byte
	// replaced has the paths of files that cannot be merged, and whose own change is given up.
	replaced []string
	// from has the deployments that bring changes, and edits the files that were edited on a host.
	from  []*record
	edits []string

	// merged has the paths and digests of the hosts' files that are merged, because a second merge of
	// a conflict would mark the marks.
	merged map[[2]string]bool
	// superseded has the deployments that a merged host has run before its current one.
	superseded []*record
}

func newIncoming() *incoming {
	return &incoming{files: map[string][]byte{}, merged: map[[2]string]bool{}}
}

// ours returns a file of the folder with what has been merged so far, or nil.
func (in *incoming) ours(c *cluster.Cluster, path string) ([]byte, error) {
	if data, isMerged := in.files[path]; isMerged {
		return data, nil
	}
	return c.Content(path)
}

// merge merges one file, and reports whether it changes. base is nil if it is unknown.
func (in *incoming) merge(path string, base, ours, theirs []byte) (isChanged bool) {
	merged := theirs
	switch {
	case ours == nil:
	case bytes.Equal(ours, theirs), base != nil && bytes.Equal(base, theirs):
		return false
	case base != nil && bytes.Equal(base, ours):
	case !isMergeable(path, ours, theirs):
		in.replaced = append(in.replaced, path)
	case base == nil:
		merged = markDifferences(ours, theirs)
	default:
		merged = mergeLines(base, ours, theirs)
	}
	if path == cluster.RecordFile && hasConflict(merged) { // no command could open the folder
		in.replaced = append(in.replaced, path)
		merged = theirs
	}
	if ours != nil && bytes.Equal(merged, ours) {
		return false
	}
	in.files[path] = merged
	return true
}

// isMergeable reports whether a file is a text whose lines make sense one by one.
func isMergeable(path string, versions ...[]byte) bool {
	return !slices.ContainsFunc(versions, func(data []byte) bool {
		return !utf8.Valid(data) || bytes.Contains(data, []byte{0}) ||
			strings.HasSuffix(path, ".pem") || bytes.Contains(data, []byte("-----BEGIN "))
	})
}

func (in *incoming) noteFrom(r *record) {
	if !slices.ContainsFunc(in.from, func(other *record) bool { return other.ID == r.ID }) {
		in.from = append(in.from, r)
	}
}

// mergeSources merges the list of hosts, and the other files that only a record has.
func (d *deployment) mergeSources(in *incoming, isFetch bool) error {
	newest := d.newestRunning()
	if newest == nil {
		return nil
	}
	for _, path := range cluster.PublicSources {
		theirs, isRecorded := newest.Sources[path]
		ours, err := in.ours(d.cluster, path)
		if err != nil {
			return err
		}
		isMissing := ours == nil
		if !isRecorded || (isMissing && !isFetch) || (!isMissing && d.memory.hasSeen(newest)) {
			continue
		}
		if !isMissing && publicPart(path, ours) == theirs {
			continue
		}
		if in.merge(path, d.baseOfSource(path), ours, []byte(theirs)) {
			in.noteFrom(newest)
		}
	}
	return nil
}

// baseOfSource returns nil if no deployment has had a content that the folder has had too.
func (d *deployment) baseOfSource(path string) []byte {
	if text, isKnown := d.memory.Sources[path]; isKnown {
		return []byte(text)
	}
	var newest *record
	for _, version := range d.cluster.Versions(path) {
		for _, h := range d.hosts {
			for _, r := range h.records {
				if r.state == stateDone && r.Sources[path] == string(version) {
					newest = newestOf(newest, r)
				}
			}
		}
	}
	if newest == nil {
		return nil
	}
	return []byte(newest.Sources[path])
}

// mergeHosts merges the files of all hosts. The host with the newest deployment is first, because
// its files include the changes of the deployments that the other hosts still run.
func (d *deployment) mergeHosts(ctx context.Context, in *incoming, isFetch bool) error {
	hosts := slices.Clone(d.hosts)
	slices.SortStableFunc(hosts, func(a, b *host) int {
		none := &record{}
		return compareRecords(cmp.Or(b.current, none), cmp.Or(a.current, none))
	})
	for _, h := range hosts {
		if !h.isSetUp() {
			continue
		}
		for _, name := range d.namesOn(h) {
			err := d.mergeFile(ctx, in, h, name, isFetch)
			if err != nil {
				return err
			}
		}
		for _, r := range h.records {
			if r.state == stateDone && !h.runs(r) {
				in.superseded = append(in.superseded, r)
			}
		}
	}
	return nil
}

// namesOn returns the names of the files on a host that are the folder's concern.
func (d *deployment) namesOn(h *host) []string {
	names := slices.Concat(cluster.StandardFiles, slices.Collect(maps.Keys(h.wanted)),
		slices.Collect(maps.Keys(d.memory.Hosts[h.name].Files)))
	if h.current != nil {
		names = slices.AppendSeq(names, maps.Keys(h.current.Files))
	} else if len(h.wanted) == 0 || (d.isMigrated && d.memory.Hosts[h.name].Files == nil) {
		for name := range h.has { // nothing says which files belong in the folder
			if !isPackageLeftover(name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func isPackageLeftover(name string) bool {
	return strings.Contains(name, ".dpkg-") || strings.Contains(name, ".rpm")
}

// mergeFile merges one file of a host.
func (d *deployment) mergeFile(ctx context.Context, in *incoming, h *host, name string,
	isFetch bool) error {
	path := d.pathOf(in, h, name)
	ours, err := in.ours(d.cluster, path)
	if err != nil {
		return err
	}
	if h.has[name] == "" {
		d.mergeRemoval(in, h, name, path, ours)
		return nil
	}
	version := [2]string{path, h.has[name]}
	if in.merged[version] || (ours != nil && deployed.Digest(ours) == h.has[name]) {
		return nil
	}
	baseDigest, baseDir := d.baseOf(in, h, name, path == cluster.SharedPath(name))
	isRestored := isFetch && ours == nil // a new clone lacks the secrets
	if baseDigest == h.has[name] && !isRestored {
		return nil
	}
	theirs, err := d.installedFile(ctx, h, name)
	if err != nil {
		return err
	}
	in.merged[version] = true
	base, err := d.content(ctx, h, baseDir, name, baseDigest)
	if err != nil || !in.merge(path, base, ours, theirs) {
		return err
	}
	if r := h.recordWith(name); r != nil {
		in.noteFrom(r)
	} else if !isRestored {
		in.edits = append(in.edits, fmt.Sprintf("%s was changed on %s", h.pathOf(name), h.name))
	}
	return nil
}

// recordWith returns the deployment that has installed a file as it is now, or nil.
func (h *host) recordWith(name string) *record {
	for _, r := range []*record{h.current, h.unfinished()} {
		if r != nil && r.Files[name] == h.has[name] {
			return r
		}
	}
	return nil
}

// mergeRemoval removes a file that a rollback has taken off a host, unless it was edited since.
func (d *deployment) mergeRemoval(in *incoming, h *host, name, path string, ours []byte) {
	isDropped := h.current != nil && !d.memory.hasSeen(h.current) && h.current.Files[name] == ""
	if isDropped && ours != nil && d.memory.Hosts[h.name].Files[name] == deployed.Digest(ours) {
		in.files[path] = nil
		for _, other := range d.cluster.Hosts {
			if path == cluster.SharedPath(name) {
				in.files[cluster.HostPath(other, name)] = nil
			}
		}
		in.noteFrom(h.current)
	}
}

// baseOf returns the digest of the last version of a host's file that the folder has seen, and
// where the host may keep that version. The digest is "" if no such version is known.
func (d *deployment) baseOf(in *incoming, h *host, name string, isShared bool,
) (digest, dir string) {
	had := map[string]bool{}
	for _, version := range d.versions(h, name) {
		had[deployed.Digest(version)] = true
	}
	// A deployment that was seen on another host says nothing about the files of this host alone.
	hasSeen := func(r *record) bool {
		if r == nil {
			return false
		}
		isSuperseded := slices.ContainsFunc(in.superseded,
			func(old *record) bool { return old.ID == r.ID })
		return (d.memory.hasSeen(r) || isSuperseded) && (isShared || had[r.Files[name]])
	}
	last := d.memory.Hosts[h.name]
	switch begun := h.unfinished(); {
	case last.Files[name] == h.has[name], hasSeen(begun) && begun.Files[name] == h.has[name]:
		return h.has[name], confDir
	case hasSeen(h.current) && h.current.ID != last.Deployment:
		return h.current.Files[name], h.current.dir()
	case last.Files[name] != "":
		return last.Files[name], confDir
	}
	// The folder remembers nothing about this file, as in a new clone. Its contents may still show
	// which deployment it has had.
	if had[h.has[name]] {
		return h.has[name], confDir
	}
	for _, r := range slices.Backward(h.records) {
		if r.state == stateDone && had[r.Files[name]] {
			return r.Files[name], r.dir()
		}
	}
	return "", confDir
}

// pathOf returns the folder's source of a host's file.
func (d *deployment) pathOf(in *incoming, h *host, name string) string {
	shared := cluster.SharedPath(name)
	own := cluster.HostPath(h.name, name)
	exists := func(path string) bool {
		data, _ := in.ours(d.cluster, path) // mergeFile reports an unreadable file
		return data != nil
	}
	differs := func(other *host) bool { return other.isSetUp() && other.has[name] != h.has[name] }
	switch {
	case d.cluster.IsHostsOwn(name):
		return own
	case exists(shared):
		return shared
	case exists(own):
		return own
	case d.isMigrated && cluster.IsConsoleFile(name): // a host that is added lacks them
		return shared
	case d.isMigrated && slices.ContainsFunc(d.hosts, differs):
		return own // hand-written files that differ are never merged into one
	case d.isMigrated && len(d.hosts) == len(d.cluster.Hosts):
		return shared
	case h.current != nil && slices.Contains(h.current.Shared, name):
		return shared
	case h.current == nil && !d.isMigrated && !slices.ContainsFunc(d.hosts, differs):
		return shared
	}
	return own
}

// refuseUnseen fails if the hosts have a change that the folder lacks.
func (d *deployment) refuseUnseen(ctx context.Context) error {
	for _, h := range d.hosts {
		isForeign, err := d.belongsElsewhere(ctx, h)
		if err != nil {
			return err
		}
		if isForeign && h.isRunning() {
			return nil // the plan refuses that, and a fetch would be the wrong advice
		}
	}
	in := newIncoming()
	err := d.mergeSources(in, false)
	if err == nil {
		err = d.mergeHosts(ctx, in, false)
	}
	if err != nil || len(in.files) == 0 {
		return err
	}
	if d.Overwrite {
		d.printIncoming("overwriting", in)
		return nil
	}
	d.printIncoming("the hosts have", in)
	return fmt.Errorf("no host was changed, because %s lacks these changes; merge them into it"+
		" with hopwire deploy --fetch %s, or discard them with --overwrite", d.cluster.Dir, d.Dir)
}

// belongsElsewhere reports whether a host is set up for another cluster than that of the folder.
func (d *deployment) belongsElsewhere(ctx context.Context, h *host) (bool, error) {
	last := d.memory.Last
	isSameCluster := last != nil && h.current != nil && last.Cluster == h.current.Cluster
	if !h.isSetUp() || d.isMigrated || isSameCluster || h.wanted[cluster.TrustFile] == nil {
		return false, nil
	}
	trusted, err := d.installedFile(ctx, h, cluster.TrustFile)
	return !cluster.ShareAuthority(trusted, h.wanted[cluster.TrustFile]), err
}

// printIncoming lists the deployments and edits that the folder has not seen, each after a verb.
func (d *deployment) printIncoming(verb string, in *incoming) {
	all := slices.Clone(in.from)
	for _, h := range d.hosts {
		// A folder that remembers nothing would get a list of the whole history.
		for _, r := range h.records {
			isMissed := d.memory.Last != nil && r.Number > d.memory.Last.Number && r.state == stateDone
			if isMissed && len(in.from) > 0 {
				all = append(all, r)
			}
		}
	}
	slices.SortFunc(all, compareRecords)
	for _, r := range slices.CompactFunc(all, func(a, b *record) bool { return a.ID == b.ID }) {
		terminal.Fprintf(d.out, "%s %s\n", verb, r)
		for _, change := range r.Changes {
			terminal.Fprintf(d.out, "  %s\n", change)
		}
	}
	for _, text := range in.edits {
		terminal.Fprintf(d.out, "%s an edit: %s\n", verb, text)
	}
}
