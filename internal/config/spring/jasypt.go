package spring

import (
	"errors"
	"strconv"
	"strings"

	"hopwire/internal/config/finding"
	"hopwire/internal/java/jasypt"
)

// maxIterations bounds the work for one encrypted value.
const maxIterations = 1_000_000

// encryptor has the settings of the file's Jasypt beans, which decrypt ENC(...).
type encryptor struct {
	jasypt.Cipher
	passwordVariable string
}

func (d *Document) readJasypt() encryptor {
	j := encryptor{passwordVariable: jasypt.PasswordVariable}
	var read func(n *Node)
	read = func(n *Node) {
		for _, s := range ownSettings(n) {
			j.set(d, s)
			for _, inner := range s.Inner {
				read(inner)
			}
		}
	}
	for _, n := range d.Beans {
		if strings.Contains(n.Get("class")+n.NS, "jasypt") {
			d.used[n] = true
			read(n)
		}
	}
	return j
}

func (j *encryptor) set(d *Document, s Setting) {
	if result, err := d.Evaluate(s.Value); err == nil {
		s.Value = result.Text
	}
	if s.Value == "" {
		return
	}
	switch s.Name {
	case "algorithm":
		j.Algorithm = s.Value
	case "password":
		j.Password = s.Value
	case "passwordEnvName":
		j.passwordVariable = s.Value
	case "passwordSysPropertyName":
		j.Password, _ = d.systemProperty(s.Value)
	case "keyObtentionIterations":
		if n, err := strconv.Atoi(s.Value); err == nil && n > 0 {
			j.Iterations = min(n, maxIterations)
		}
	}
}

// Decrypt returns a value, decrypted if it is ENC(...). If that fails, it logs a problem about the
// setting that what names.
func (d *Document) Decrypt(value string, at finding.Pos, what string) string {
	plain, err := d.decrypt(what, value)
	if p, ok := errors.AsType[finding.Problem](err); ok {
		d.log.Problem(at, "%s", p.Text).Fix("%s", p.Fix)
	}
	return plain
}

// decrypted returns the value of the property called name, decrypted if it is ENC(...).
func (d *Document) decrypted(name, value string) (string, error) {
	return d.decrypt("${"+name+"}", value)
}

func (d *Document) decrypt(subject, value string) (string, error) {
	text, ok := jasypt.Encrypted(value)
	if !ok {
		return value, nil
	}
	j := d.jasypt
	if j.Password == "" {
		j.Password, _ = d.env.LookupEnv(j.passwordVariable)
	}
	failure := func(what, fix string) (string, error) {
		return "", mistake(finding.Pos{}, subject+" "+what, fix)
	}
	plain, err := j.Decrypt(text)
	switch {
	case errors.Is(err, jasypt.ErrAlgorithm):
		return failure("is encrypted with "+j.Algorithm+", which is not supported",
			"encrypt it with one of "+jasypt.Algorithms)
	case errors.Is(err, jasypt.ErrNoPassword):
		return failure("is encrypted",
			"put the encryption password into the environment variable "+j.passwordVariable)
	case err != nil:
		return failure("cannot be decrypted", "check the encryption password and the value")
	}
	return plain, nil
}
