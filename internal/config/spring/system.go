package spring

import (
	"maps"
	"os"
	"os/user"
	"runtime"
	"strings"
)

// systemProperty is Java's System.getProperty under ActiveMQ's start script.
func (d *Document) systemProperty(name string) (string, bool) {
	d.asked[name] = true
	if v, ok := d.env.Defines[name]; ok {
		return v, true
	}
	if v, ok := d.env.Directories[name]; ok {
		return v, true
	}
	if v, ok := d.env.JavaProperties[name]; ok {
		return v, true
	}
	v := d.standardProperty(name)
	return v, v != ""
}

// SystemProperties returns all system properties, for files that are read later.
func (d *Document) SystemProperties() map[string]string {
	all := map[string]string{}
	for _, name := range []string{"user.dir", "user.home", "user.name", "os.name", "os.arch",
		"file.separator", "path.separator"} {
		if v := d.standardProperty(name); v != "" {
			all[name] = v
		}
	}
	maps.Copy(all, d.env.JavaProperties)
	maps.Copy(all, d.env.Directories)
	maps.Copy(all, d.env.Defines)
	return all
}

// standardProperty returns a property that every JVM has, or "".
func (d *Document) standardProperty(name string) string {
	switch name {
	case "user.dir":
		dir, _ := os.Getwd() // without one, the property is undefined
		return dir
	case "user.home", "user.name":
		u, err := user.Current()
		if err != nil {
			return ""
		}
		return map[string]string{"user.home": u.HomeDir, "user.name": u.Username}[name]
	case "os.name":
		return map[string]string{"linux": "Linux", "darwin": "Mac OS X"}[runtime.GOOS]
	case "os.arch":
		return strings.Replace(runtime.GOARCH, "arm64", "aarch64", 1)
	}
	return map[string]string{"file.separator": "/", "path.separator": ":", "line.separator": "\n",
		"file.encoding": "UTF-8"}[name]
}

// system finds a system property, or else the environment variable of exactly that name.
func (d *Document) system(name string) (string, bool) {
	if v, ok := d.systemProperty(name); ok {
		return v, true
	}
	return d.env.LookupEnv(name)
}

// environment is Spring's Environment: system, where a.b and a-b also find A_B.
func (d *Document) environment(name string) (string, bool) {
	if v, ok := d.systemProperty(name); ok {
		return v, true
	}
	for _, n := range []string{name, strings.ToUpper(name)} {
		dots := strings.ReplaceAll(n, ".", "_")
		for _, spelling := range []string{n, dots, strings.ReplaceAll(n, "-", "_"),
			strings.ReplaceAll(dots, "-", "_")} {
			if v, ok := d.env.LookupEnv(spelling); ok {
				return v, true
			}
		}
	}
	return "", false
}
