package archtest

import (
	"slices"
	"strings"
)

// folders are those of internal, in the order of the table in ARCHITECTURE.md.
var folders = strings.Fields(`archtest cli sim server web manage setup persistence link front config
	security bridge broker store netio domain java base`)

// folderRank returns the place of a package's folder in folders, or -1.
func folderRank(pkg string) int {
	below, internal := strings.CutPrefix(pkg, "internal/")
	if !internal {
		return -1
	}
	folder, _, _ := strings.Cut(below, "/")
	return slices.Index(folders, folder)
}

// checkFolders checks that a folder of internal imports only those after it.
func (c *checker) checkFolders(p *pkg, f *file) {
	if f.test || !strings.HasPrefix(p.path, "internal/") {
		return
	}
	own := folderRank(p.path)
	if own < 0 {
		c.found(f.ast.Pos(), "an unknown folder of internal; add it to archtest and ARCHITECTURE.md")
	}
	for _, spec := range f.ast.Imports {
		if rank := folderRank(strings.TrimPrefix(importPath(spec), "hopwire/")); 0 <= rank && rank < own {
			c.found(spec.Pos(), "%s may not import %s, which is above it", folders[own], folders[rank])
		}
	}
}
