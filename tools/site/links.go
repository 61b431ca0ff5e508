package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// localLink matches the file and the anchor of a link, an image or a script without a scheme.
var localLink = regexp.MustCompile(`<\w+\s[^<>]*?\b(?:href|src)="([^"#:]*)(?:#([^"]*))?"`)

// checkLinks returns an error for each link in the built pages whose file or anchor is missing.
func checkLinks(site fs.FS) error {
	pages := map[string]string{}
	err := fs.WalkDir(site, ".", func(file string, _ fs.DirEntry, err error) error {
		// The page for unknown addresses links from the root of a web server.
		if err != nil || path.Ext(file) != ".html" || file == "404.html" {
			return err
		}
		text, err := fs.ReadFile(site, file)
		pages[file] = string(text)
		return err
	})
	broken := []error{err}
	for page, text := range pages {
		for _, link := range localLink.FindAllStringSubmatch(text, -1) {
			target, anchor := page, link[2]
			if link[1] != "" {
				target = path.Join(path.Dir(page), link[1])
			}
			if _, err := fs.Stat(site, target); err != nil {
				broken = append(broken, fmt.Errorf("%s links to %s, which is missing", page, target))
			} else if anchor != "" && !strings.Contains(pages[target], ` id="`+anchor+`"`) {
				broken = append(broken, fmt.Errorf("%s links to %s#%s, which is no heading there",
					page, target, anchor))
			}
		}
	}
	return errors.Join(broken...)
}
