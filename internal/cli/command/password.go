package command

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/charset"
	"hopwire/internal/config/spring"
)

// ReadPassword returns the first line of the file that --password-file names.
func ReadPassword(path string) (string, error) {
	data, err := spring.ReadFile(path)
	if err != nil {
		return "", FileError{Err: fmt.Errorf("--password-file: %w", err)}
	}
	line, _, _ := strings.Cut(charset.Text(data), "\n")
	if !utf8.ValidString(line) {
		return "", FileError{Err: fmt.Errorf("--password-file: %s:1: %s; %s", path, charset.InvalidLine,
			charset.SaveAsUTF8)}
	}
	return strings.TrimSuffix(line, "\r"), nil
}
