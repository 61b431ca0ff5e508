package jettyxml_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/config"
)

// The input replaces one of the files that jetty.xml or jetty-spring.xml consists of.
func FuzzJettyFiles(f *testing.F) {
	files := map[string][]byte{}
	for _, pattern := range []string{"testdata/*.*", "testdata/*/*.*"} {
		paths, _ := filepath.Glob(pattern) // the pattern is valid
		for _, path := range paths {
			data, err := os.ReadFile(path)
			if err != nil {
				f.Fatal(err)
			}
			files[filepath.Base(path)] = data
			f.Add(filepath.Base(path), data)
		}
	}
	f.Fuzz(func(t *testing.T, name string, data []byte) {
		imported := map[bool]string{true: name, false: "jetty-spring.xml"}[name == "jetty.xml"]
		c, err := config.Parse("/amq/conf/activemq.xml", []byte(`<beans><broker persistent="false"/>
			<import resource="`+imported+`"/></beans>`), config.Options{
			LookupEnv: func(string) (string, bool) { return "", false },
			ReadFile: func(path string) ([]byte, error) {
				if filepath.Base(path) == name {
					return data, nil
				}
				return files[filepath.Base(path)], nil
			}})
		if err != nil {
			return
		}
		for _, n := range c.Notices {
			if strings.ContainsAny(n.String(), "\n\r") {
				t.Errorf("not one line: %q", n)
			}
		}
	})
}
