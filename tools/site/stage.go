package main

import (
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

const (
	home  = "README.md"
	index = "docs/README.md"
)

var (
	// codeOrLink matches code, so that no link is looked for in it, or the target of a local link.
	codeOrLink = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`|\\]\\(([^)#\\s:]+)([)#])")
	// indexLine matches a heading of the index, or the line of a page.
	indexLine = regexp.MustCompile(`(?m)^## (.*)$|^\* \[([^]]+)\]\(([^)]+\.md)\): `)
	title     = regexp.MustCompile(`(?m)^# (.*)$`)
	// elementHeading matches a heading such as `<broker>`, which mdBook's search would take for HTML.
	elementHeading = regexp.MustCompile("(?m)^(#+ `)<([^>]+)>`")
)

// stage copies the pages, and the files to which they link, to dir. It adds mdBook's SUMMARY.md.
func stage(repository fs.FS, dir string) error {
	summary, listed, err := summarize(repository)
	if err != nil {
		return err
	}
	linkedFrom := map[string]string{home: index}
	for queue := []string{home}; len(queue) > 0; queue = queue[1:] {
		file := queue[0]
		data, err := fs.ReadFile(repository, file)
		if err != nil {
			return fmt.Errorf("%s has a broken link: %w", linkedFrom[file], err)
		}
		text := string(data)
		if path.Ext(file) == ".md" {
			var targets []string
			text, targets = convertLinks(file, text)
			text = elementHeading.ReplaceAllString(text, "$1$2`")
			for _, target := range targets {
				if linkedFrom[target] == "" {
					linkedFrom[target] = file
					queue = append(queue, target)
				}
			}
			// mdBook builds only the pages of its summary.
			if heading := title.FindStringSubmatch(text); heading != nil && !listed[file] {
				summary += fmt.Sprintf("  - [%s](%s)\n", heading[1], siteName(file))
			}
		}
		if err := write(filepath.Join(dir, siteName(file)), text); err != nil {
			return err
		}
	}
	return write(filepath.Join(dir, "SUMMARY.md"), summary)
}

// summarize returns the sidebar, and the pages that are in it. It ends with an entry for others.
func summarize(repository fs.FS) (summary string, listed map[string]bool, err error) {
	text, err := fs.ReadFile(repository, index)
	if err != nil {
		return "", nil, err
	}
	summary = fmt.Sprintf("[Hopwire](%s)\n[All pages](%s)\n", siteName(home), siteName(index))
	listed = map[string]bool{home: true, index: true}
	heading := "" // is written with the first page below it
	for _, line := range indexLine.FindAllStringSubmatch(string(text), -1) {
		if line[1] != "" {
			heading = "\n# " + line[1] + "\n\n"
			continue
		}
		page := path.Join(path.Dir(index), line[3])
		summary += fmt.Sprintf("%s- [%s](%s)\n", heading, line[2], siteName(page))
		listed[page] = true
		heading = ""
	}
	return summary + "- [Other pages]()\n", listed, nil
}

// convertLinks points a page's links at the names in the site, and returns their targets as paths
// in the repository.
func convertLinks(page, text string) (converted string, targets []string) {
	converted = codeOrLink.ReplaceAllStringFunc(text, func(match string) string {
		link := codeOrLink.FindStringSubmatch(match)
		if link[1] == "" {
			return match
		}
		targets = append(targets, path.Join(path.Dir(page), link[1]))
		return "](" + siteName(link[1]) + link[2]
	})
	return converted, targets
}

// siteName returns the name of a file in the site. A browser would download source files, or show
// XML without its layout, so they become text files.
func siteName(file string) string {
	if dir, isReadme := strings.CutSuffix(file, "README.md"); isReadme {
		return dir + "index.md"
	}
	switch path.Ext(file) {
	case ".md", ".txt", ".json", ".png", ".svg":
		return file
	}
	return file + ".txt"
}
