package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/java/jasypt"
)

// maxSecretBytes limits a text or password that is read from a file or the standard input.
const maxSecretBytes = 64 << 10

// cipherFlags are the flags of ActiveMQ's encrypt and decrypt commands, and --password-file.
type cipherFlags struct {
	Input        *string `placeholder:"TEXT" help:"The text. Default: the standard input."`
	Password     string  `xor:"key" help:"The key. Default: variable ACTIVEMQ_ENCRYPTION_PASSWORD."`
	PasswordFile string  `xor:"key" placeholder:"FILE" help:"Read the key from a file."`
	Algorithm    string  `default:"PBEWithMD5AndDES" help:"The algorithm, by its name in Java."`
}

// encryptCommand is hopwire encrypt.
type encryptCommand struct{ cipherFlags }

// Run prints the encrypted text as ActiveMQ does.
func (c *encryptCommand) Run(_ context.Context, s *command.Streams) error {
	return c.run(s, "Encrypted text:", jasypt.Cipher.Encrypt)
}

// decryptCommand is hopwire decrypt.
type decryptCommand struct{ cipherFlags }

// Run prints the decrypted text as ActiveMQ does.
func (c *decryptCommand) Run(_ context.Context, s *command.Streams) error {
	return c.run(s, "Decrypted text:", func(cipher jasypt.Cipher, text string) (string, error) {
		if inner, ok := jasypt.Encrypted(text); ok {
			text = inner
		}
		return cipher.Decrypt(text)
	})
}

func (f *cipherFlags) run(s *command.Streams, label string,
	convert func(jasypt.Cipher, string) (string, error)) error {
	password, err := f.password()
	if err != nil {
		return err
	}
	text, err := f.input(s.In)
	if err != nil {
		return err
	}
	result, err := convert(jasypt.Cipher{Algorithm: f.Algorithm, Password: password}, text)
	if errors.Is(err, jasypt.ErrAlgorithm) {
		return command.UsageError(err.Error())
	}
	if err == nil {
		_, err = terminal.Fprintln(s.Out, label, result)
	}
	return err
}

func (f *cipherFlags) password() (string, error) {
	password := cmp.Or(f.Password, os.Getenv(jasypt.PasswordVariable))
	if f.PasswordFile != "" {
		file, err := os.Open(f.PasswordFile)
		if err != nil {
			return "", command.FileError{Err: err}
		}
		defer file.Close()
		if password, err = readSecret(file); err != nil {
			return "", command.FileError{Err: fmt.Errorf("%s: %w", f.PasswordFile, err)}
		}
	}
	if password == "" {
		return "", command.UsageError("there is no encryption password; set " + jasypt.PasswordVariable +
			", or pass --password-file")
	}
	return password, nil
}

func (f *cipherFlags) input(in io.Reader) (text string, err error) {
	if f.Input != nil {
		text = *f.Input
	} else if text, err = readSecret(in); err != nil {
		return "", command.UsageError("the standard input: " + err.Error())
	} else if text == "" {
		return "", command.UsageError("there is no text; write it to the standard input, or pass --input")
	}
	if !utf8.ValidString(text) {
		return "", command.UsageError("the text is not UTF-8; convert it with iconv")
	}
	return text, nil
}

// readSecret reads everything except a final line end.
func readSecret(r io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxSecretBytes+1))
	if len(data) > maxSecretBytes {
		return "", fmt.Errorf("longer than %d bytes", maxSecretBytes)
	}
	return strings.TrimSuffix(strings.TrimSuffix(string(data), "\n"), "\r"), err
}
