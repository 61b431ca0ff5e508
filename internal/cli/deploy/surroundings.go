package deploy

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/service"
	"hopwire/internal/setup/configcheck"
)

// serviceBase is ${activemq.base} in the packaged service.
const serviceBase = "/var/lib/hopwire"

// surroundings are what a configuration may need on its host, apart from the folder's files: the
// service's variables, and further files. They may be secrets, so each is read only when a
// configuration refers to it.
type surroundings struct {
	// The names of the variables in the unit, and in the host's own environmentFile.
	unitNames, fileNames []string
	// ask calls a function of host.sh that reports a content. The result is nil if there is none.
	ask func(function, argument string) []byte
	// used has the variables that were looked up, with their values.
	used map[string]string
	err  error // the first failure of ask
}

func (d *deployment) surroundingsOf(ctx context.Context, h *host, r reports) *surroundings {
	// The folder stands in for the service's own directories.
	unitNames := cluster.Without(strings.Fields(r.text("unit-variables")), []string{"ACTIVEMQ_BASE"})
	x := &surroundings{unitNames: unitNames, fileNames: strings.Fields(r.text("file-variables")),
		used: map[string]string{}}
	answers := map[string][]byte{}
	x.ask = func(function, argument string) []byte {
		data, isKnown := answers[function+argument]
		if !isKnown && x.err == nil {
			s := h.script()
			s.call(function, argument)
			var r reports
			r, x.err = s.run(ctx, h.name, d.Timeout)
			data = r["content"]
			answers[function+argument] = data
		}
		return data
	}
	return x
}

// lookUp returns a variable of the host. The host's environmentFile counts only if it stays.
func (x *surroundings) lookUp(name string, fileStays bool) (value string, isSet bool) {
	var source []byte
	switch {
	case x == nil:
	case fileStays && slices.Contains(x.fileNames, name):
		source = x.ask("report_file", confDir+"/"+environmentFile)
	case slices.Contains(x.unitNames, name):
		source = x.ask("report_variable", name)
	}
	value, isSet = service.ParseEnvironment(source)[name]
	if isSet {
		x.used[name] = value
	}
	return value, isSet
}

func (f files) variables() map[string]string { return service.ParseEnvironment(f[environmentFile]) }

// variablesFor returns the variables that the host's check needs for some files.
func (h *host) variablesFor(f files) map[string]string {
	all := map[string]string{}
	maps.Copy(all, h.outside.used)
	maps.Copy(all, f.variables())
	return all
}

// options read a configuration as the service would, with f in place of the directory of file.
// They note the names in f that are read.
func (h *host) options(f files, file string, read map[string]bool) configcheck.Options {
	if h.migrated != nil {
		return h.migratedOptions(f, file, read)
	}
	dir, _ := filepath.Abs(filepath.Dir(file)) // the directory has just been read
	variables := f.variables()
	fileStays := f[environmentFile] == nil && !slices.Contains(h.removed, environmentFile)
	return configcheck.Options{OneHop: true,
		LookupEnv: func(name string) (string, bool) {
			if value, isSet := variables[name]; isSet {
				return value, true
			}
			return h.outside.lookUp(name, fileStays)
		},
		ReadFile: func(local string) ([]byte, error) {
			onHost := pathOnHost(dir, local)
			name := path.Base(onHost)
			isInConf := path.Dir(onHost) == confDir
			var data []byte
			switch {
			case isInConf && f[name] != nil:
				read[name] = true
				data = f[name]
			case h.outside == nil:
			case isInConf && (h.has[name] == "" || slices.Contains(h.removed, name)):
			default:
				data = h.outside.ask("report_file", onHost)
			}
			if data == nil {
				return nil, &fs.PathError{Op: "open", Path: local, Err: fs.ErrNotExist}
			}
			return data, nil
		}}
}

// pathOnHost translates a path of a configuration that was read in the folder's directory conf.
func pathOnHost(conf, local string) string {
	absolute, _ := filepath.Abs(local) // it fails only without a working directory
	for _, pair := range [][2]string{{conf, confDir}, {filepath.Dir(conf), serviceBase}} {
		below, err := filepath.Rel(pair[0], absolute)
		if err == nil && filepath.IsLocal(below) {
			return path.Join(pair[1], filepath.ToSlash(below))
		}
	}
	if local = filepath.ToSlash(local); !path.IsAbs(local) { // the service's working directory
		return path.Join(serviceBase, local)
	}
	return local
}
