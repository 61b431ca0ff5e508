package spring

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// optionVariables hold options for the JVM. The first has the highest precedence.
var optionVariables = []string{"ACTIVEMQ_SSL_OPTS", "ACTIVEMQ_OPTS", "JDK_JAVA_OPTIONS",
	"JAVA_TOOL_OPTIONS"}

// JVMProperty returns a system property that Java itself reads, such as javax.net.ssl.keyStore. It
// comes from a definition, or else from a -D in the variables that ActiveMQ's script and the JVM
// take options from. It is "" if it is not set.
func (d *Document) JVMProperty(name string) string {
	if v, ok := d.systemProperty(name); ok {
		return v
	}
	return JVMOption(d.env.LookupEnv, name)
}

// JVMOption is JVMProperty for the environment alone.
func JVMOption(lookupEnv func(string) (string, bool), name string) string {
	return JVMOptions(lookupEnv)[name]
}

// JVMOptions returns all system properties that the environment defines with -D.
func JVMOptions(lookupEnv func(string) (string, bool)) map[string]string {
	all := map[string]string{}
	for _, variable := range slices.Backward(optionVariables) {
		text, _ := lookupEnv(variable)
		for _, word := range shellWords(text) {
			definition, isOne := strings.CutPrefix(word, "-D")
			if name, value, found := strings.Cut(definition, "="); isOne && found {
				all[name] = value
			}
		}
	}
	return all
}

// shellWords splits a text at white space outside quotes, and removes the quotes.
func shellWords(text string) (words []string) {
	var word strings.Builder
	var quote rune
	for _, r := range text {
		switch {
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case r == quote:
			quote = 0
		case quote == 0 && strings.ContainsRune(" \t\r\n", r):
			words = append(words, word.String())
			word.Reset()
		default:
			word.WriteRune(r)
		}
	}
	return append(words, word.String())
}

// Locate returns the absolute path of a file that ActiveMQ finds with Utils.resourceFromString: a
// path or file: URL relative to the working directory, or else a name on the class path, which has
// ${activemq.conf}. The file need not exist.
func (d *Document) Locate(location string) (string, error) {
	path, isURL, err := FilePath(location)
	scheme, rest, _ := strings.Cut(location, ":")
	conf := d.env.Directories["activemq.conf"]
	switch _, missing := os.Stat(path); {
	case err != nil:
		return "", err
	case isURL, missing == nil, filepath.IsAbs(path):
	case scheme == "classpath":
		path = filepath.Join(conf, rest)
	case strings.HasPrefix(rest, "//"):
		return "", errRemote
	default:
		path = filepath.Join(conf, path)
	}
	return filepath.Abs(path)
}
