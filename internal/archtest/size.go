package archtest

// maxPackageLines limits the source of a package, without tests and generated files.
const maxPackageLines = 6000

func (c *checker) checkSize(p *pkg) {
	total := 0
	for _, f := range p.files {
		if !f.gen && !f.test {
			total += f.lines
		}
	}
	if total > maxPackageLines {
		c.foundIn(p.path, 0, "%d lines of source, and the limit is %d; move part of its state into "+
			"another package", total, maxPackageLines)
	}
}
