package command

import (
	"fmt"
	"strings"

	"hopwire/internal/config/spring"
)

// ReadPassword returns the first line of the file that --password-file names.
func ReadPassword(path string) (string, error) {
	data, err := spring.ReadFile(path)
	if err != nil {
		return "", FileError{Err: fmt.Errorf("--password-file: %w", err)}
	}
	text, err := spring.Text(data)
	if err != nil {
		return "", FileError{Err: fmt.Errorf("--password-file: %w", err)}
	}
	line, _, _ := strings.Cut(text, "\n")
	return strings.TrimSuffix(line, "\r"), nil
}
