// Command sbom prints the software bill of materials of a hopwire executable, as CycloneDX JSON. It
// lists the Go release and the modules that the executable records, and the npm packages that are
// bundled in its web console. It has no time or serial number, so that two builds of one commit are
// identical.
package main

import (
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

func main() {
	version := flag.String("version", "", "Hopwire's version")
	lock := flag.String("npm", "", "the console's package-lock.json")
	flag.Parse()
	if err := run(flag.Arg(0), *version, *lock); err != nil {
		fmt.Fprintln(os.Stderr, "sbom:", err)
		os.Exit(1)
	}
}

func run(program, version, lock string) error {
	executable, err := os.ReadFile(program)
	if err != nil {
		return err
	}
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return err
	}
	components, err := npmPackages(lock)
	if err != nil {
		return err
	}
	components = append(components,
		library("golang", "stdlib", strings.TrimPrefix(info.GoVersion, "go")))
	for _, m := range info.Deps {
		components = append(components, library("golang", m.Path, m.Version))
	}
	bom := cdx.NewBOM()
	bom.Components = &components
	bom.Metadata = &cdx.Metadata{Component: &cdx.Component{
		Type: cdx.ComponentTypeApplication, Name: "hopwire", Version: version,
		Licenses: &cdx.Licenses{{License: &cdx.License{ID: "Apache-2.0"}}},
		Hashes: &[]cdx.Hash{
			{Algorithm: cdx.HashAlgoSHA256, Value: fmt.Sprintf("%x", sha256.Sum256(executable))},
		},
	}}
	return cdx.NewBOMEncoder(os.Stdout, cdx.BOMFileFormatJSON).SetPretty(true).
		EncodeVersion(bom, cdx.SpecVersion1_6)
}

// npmPackages returns the packages of a lock file, except those that only build and test.
func npmPackages(file string) ([]cdx.Component, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var lock struct {
		Packages map[string]struct {
			Version string
			Dev     bool
		}
	}
	if err := json.Unmarshal(text, &lock); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	var found []cdx.Component
	for _, path := range slices.Sorted(maps.Keys(lock.Packages)) {
		if p := lock.Packages[path]; path != "" && !p.Dev {
			names := strings.Split(path, "node_modules/")
			found = append(found, library("npm", names[len(names)-1], p.Version))
		}
	}
	return found, nil
}

// library describes a dependency by its package URL, which is what scanners look up.
func library(registry, name, version string) cdx.Component {
	escape := strings.NewReplacer("@", "%40", "+", "%2B").Replace
	url := "pkg:" + registry + "/" + escape(name) + "@" + escape(version)
	return cdx.Component{Type: cdx.ComponentTypeLibrary, Name: name, Version: version,
		PackageURL: url, BOMRef: url}
}
