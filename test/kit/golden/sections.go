package golden

import (
	"regexp"
	"strings"
)

var (
	notInAnchor = regexp.MustCompile(`[^\w -]`)
	linkInPage  = regexp.MustCompile(`\]\(#([\w-]+)\)`)
	heading     = regexp.MustCompile(`(?m)^#+ `)
)

// Anchor returns the fragment by which a link reaches a heading of a Markdown page.
func Anchor(title string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

// SectionWithLinks returns the section of a page that has an anchor, followed by the sections of
// that page to which it links.
func SectionWithLinks(page, anchor string) string {
	sections := map[string]string{}
	for _, section := range heading.Split(page, -1) {
		title, _, _ := strings.Cut(section, "\n")
		sections[Anchor(title)] += section
	}
	var text strings.Builder
	text.WriteString(sections[anchor])
	for _, link := range linkInPage.FindAllStringSubmatch(sections[anchor], -1) {
		text.WriteString(sections[link[1]])
	}
	return text.String()
}
