package report

import (
	"archive/zip"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"hopwire/internal/manage/operate"
)

// Folder is one process's part of an archive.
type Folder struct {
	Name  string
	Files []operate.ReportFile
	Err   error // why the process has given no files
}

// Missing returns a line for each process and each file that an archive lacks.
func Missing(folders []Folder) (lines []string) {
	for _, folder := range folders {
		if folder.Err != nil {
			lines = append(lines, fmt.Sprintf("missing: %s: %v", folder.Name, folder.Err))
		}
		for _, f := range folder.Files {
			if f.Error != "" {
				lines = append(lines, fmt.Sprintf("missing: %s of %s: %s", f.Name, folder.Name, f.Error))
			}
		}
	}
	return lines
}

// WriteArchive writes a zip archive. writer is the version of the command.
func WriteArchive(w io.Writer, writer string, folders []Folder) error {
	now := time.Now()
	summary := fmt.Appendf(nil, "written at %s by %s\n", now.Format(time.RFC3339), writer)
	for _, line := range Missing(folders) {
		summary = fmt.Appendln(summary, line)
	}
	files := []operate.ReportFile{{Name: "summary.txt", Data: summary}}
	taken := map[string]bool{}
	for _, folder := range folders {
		dir := fileName(folder.Name)
		for n := 2; taken[dir]; n++ { // brokers in containers share their names and their pids
			dir = fmt.Sprintf("%s-%d", fileName(folder.Name), n)
		}
		taken[dir] = true
		for _, f := range folder.Files {
			if f.Error == "" {
				f.Name = dir + "/" + fileName(f.Name)
				files = append(files, f)
			}
		}
	}
	archive := zip.NewWriter(w)
	for _, f := range files {
		header := &zip.FileHeader{Name: f.Name, Method: zip.Deflate, Modified: now}
		entry, err := archive.CreateHeader(header)
		if err != nil {
			return err
		}
		if _, err := entry.Write(f.Data); err != nil {
			return err
		}
	}
	return archive.Close()
}

// fileName turns a broker's text into a name that leads to no other directory, on any system.
func fileName(text string) string {
	name := strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '.' || r == '_' {
			return r
		}
		return '-'
	}, fmt.Sprintf("%.100s", text))
	if strings.Trim(name, ".") == "" {
		return "_"
	}
	return name
}
