// Command site builds the manual as a static site, with mdBook:
//
//	site MDBOOK REPOSITORY OUT
//
// The sidebar is the index, docs/README.md. The site has each page and file that can be reached
// from there, at its path in the repository. A link without a target fails the build.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// settings is mdBook's book.toml. Smart punctuation would turn the -- of a flag into a dash.
const settings = `[book]
title = "Hopwire"
language = "en"

[build]
create-missing = false

[output.html]
smart-punctuation = false
no-section-label = true
additional-css = ["site.css"]
fold = { enable = true, level = 1 }
print = { enable = false }
search = { use-boolean-and = true }
`

// style makes room for the manual's tables and its lines of code. A browser would break
// a flag in a table's cell after its hyphens.
const style = `:root { --content-max-width: 920px; }
table { margin: 0; }
table td, table thead th { padding: 4px 10px; text-align: left; vertical-align: top; }
table code { white-space: nowrap; }
p > code, li > code { display: inline-block; max-width: 100%; line-height: 1.2; }
pre > code { line-height: 1.3; }
`

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: site MDBOOK REPOSITORY OUT")
		os.Exit(2)
	}
	if err := build(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		fmt.Fprintln(os.Stderr, "site:", err)
		os.Exit(1)
	}
}

func build(mdbook, repository, out string) error {
	book, err := os.MkdirTemp("", "hopwire-site")
	if err != nil {
		return err
	}
	defer os.RemoveAll(book)
	err = errors.Join(
		stage(os.DirFS(repository), filepath.Join(book, "src")),
		write(filepath.Join(book, "book.toml"), settings),
		write(filepath.Join(book, "site.css"), style))
	if err != nil {
		return err
	}
	text, err := exec.Command(mdbook, "build", "--dest-dir", out, book).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", mdbook, err, text)
	}
	return checkLinks(os.DirFS(out))
}

func write(file, text string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(text), 0o644)
}
