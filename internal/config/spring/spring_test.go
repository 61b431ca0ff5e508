package spring

import (
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"

	"hopwire/internal/config/finding"
	"hopwire/internal/java/jasypt"
)

const (
	plainConfigurer = `class="org.springframework.beans.factory.config.` +
		`PropertyPlaceholderConfigurer"`
	sourcesConfigurer = `class="org.springframework.context.support.` +
		`PropertySourcesPlaceholderConfigurer"`
)

// open reads beans in /conf/main.xml, with some other files and a small environment.
func open(t *testing.T, beans string, files map[string]string) (*Document, *finding.Log) {
	t.Helper()
	root, err := ReadXML("/conf/main.xml", []byte(`<beans xmlns:p="`+propertyNS+`">`+beans+`</beans>`))
	if err != nil {
		t.Fatal(err)
	}
	variables := map[string]string{"MY_NAME": "variable", "exact": "variable", "ID": "7",
		"ACTIVEMQ_ENCRYPTION_PASSWORD": "activemq"}
	log := new(finding.Log)
	return Open(root, Environment{
		Defines:     map[string]string{"defined": "D"},
		Directories: map[string]string{"activemq.conf": "/conf", "java.io.tmpdir": "/base/tmp"},
		LookupEnv: func(name string) (string, bool) {
			v, ok := variables[name]
			return v, ok
		},
		ReadFile: func(path string) ([]byte, error) {
			if text, ok := files[path]; ok {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		},
	}, log), log
}

func resolved(d *Document, log *finding.Log, text string) string {
	if v, ok := d.Resolve(text, finding.Pos{File: "f"}); ok {
		return v
	}
	return log.Problems.Error()
}

func TestEachConfigurerHasSpringsPrecedence(t *testing.T) {
	files := map[string]string{"/conf/p": "defined=file\nexact=file\nmy.name=file"}
	for bean, want := range map[string]string{
		`<bean ` + plainConfigurer + ` p:location="p"/>`:                            "file file file 7",
		`<bean ` + plainConfigurer + ` p:location="p" p:systemPropertiesMode="2"/>`: "D variable file 7",
		`<bean ` + plainConfigurer +
			` p:location="p" p:systemPropertiesMode="0"/>`: "file file file none",
		`<bean ` + plainConfigurer + ` p:searchSystemEnvironment="false"/>`: "D none none none",
		`<bean ` + sourcesConfigurer +
			` p:location="p"/>`: "D variable variable 7",
		`<bean ` + sourcesConfigurer + ` p:location="p" p:localOverride="true"/>`: "file file file 7",
		`<property-placeholder location="p"/>`: "D variable " +
			"variable 7",
		`<property-placeholder location="p" system-properties-mode="FALLBACK"/>`: "file file file 7",
		``: "D variable none 7",
	} {
		d, log := open(t, bean, files)
		if got := resolved(d, log, "${defined} ${exact:none} ${my.name:none} ${ID:none}"); got != want {
			t.Errorf("%s\n\tgot %s, want %s", bean, got, want)
		}
	}
}

func TestTheStandardPropertiesOfAJVMAreDefined(t *testing.T) {
	dir, _ := os.Getwd()
	d, log := open(t, `<bean `+plainConfigurer+`/>`, nil)
	if got := resolved(d, log,
		"${user.dir}${file.separator} ${java.io.tmpdir}"); got != dir+"/ /base/tmp" {
		t.Error(got)
	}
}

func TestPropertyFilesAreReadAsJavaReadsThem(t *testing.T) {
	const xml = `<?xml version="1.0"?><!DOCTYPE properties SYSTEM ` +
		`"properties.dtd"><properties><comment/><entry key="v">ö</entry></properties>`
	for _, tt := range []struct {
		name, text, extra, want string
		warned                  bool
	}{
		{"p", "\ufeffv=1", "", "1", false},
		{"p", "v=\xf6", "", "ö", false},
		{"p", "v=5\x80", "", "5\u0080", false},
		{"p", "v=5\x80", `p:fileEncoding="Cp1252"`, "5€", false},
		{"p", "\ufeffv=ö", "", "Ã¶", true},
		{"p", "# 5\x80\nv=\xf6", "", "ö", false},
		{"p", "# ö\nv=\\u00f6", "", "ö", false},
		{"p", "v=ö", "", "Ã¶", true},
		{"p", "v=ö", `p:fileEncoding="utf-8"`, "ö", false},
		{"p.xml", xml, "", "ö", false},
	} {
		d, log := open(t, fmt.Sprintf(`<bean %s p:location="%s" %s/>`, plainConfigurer, tt.name,
			tt.extra), map[string]string{"/conf/" + tt.name: tt.text})
		if got := resolved(d, log, "${v}"); got != tt.want || len(log.Notices) > 0 != tt.warned {
			t.Errorf("%q: got %q, want %q; notices %v", tt.text, got, tt.want, log.Notices)
		}
	}
}

func TestImportsAreReadOnceAndWithinLimits(t *testing.T) {
	files := map[string]string{
		"/conf/a/one.xml": `<beans><import resource="two.xml"/><import resource="../main.xml"/></beans>`,
		"/conf/a/two.xml": `<beans xmlns:p="` + propertyNS + `"><import resource="one.xml"/><bean ` +
			plainConfigurer +
			` p:properties="v=imported"/></beans>`,
		"/conf/broken.xml": `<beans>`,
	}
	for i := range maxImportDepth + 1 {
		files[fmt.Sprintf("/conf/%d.xml", i)] = fmt.Sprintf(`<beans><import resource="%d.xml"/></beans>`,
			i+1)
	}
	for resource, want := range map[string]string{
		"a/one.xml":                         "imported",
		"file:${activemq.conf}/a/two.xml":   "imported",
		"classpath:a/two.xml":               "imported",
		"none.xml":                          "cannot import none.xml (file does not exist)",
		"broken.xml":                        "is still open",
		"0.xml":                             "imports are nested too deep",
		"http://u:secret@127.0.0.1:1/a.xml": "cannot import http://127.0.0.1:1/a.xml (only local files",
	} {
		d, log := open(t, `<import resource="`+resource+`"/>`, files)
		got := resolved(d, log, "${v}")
		if got != "imported" && !strings.Contains(got, "is not defined (the import of ") {
			t.Errorf("%s: the problem does not name the import: %s", resource, got)
		}
		if got += fmt.Sprint(log.Notices); !strings.Contains(got, want) || strings.Contains(got,
			"secret") {
			t.Errorf("%s: got %s, want %s", resource, got, want)
		}
	}
}

func TestAPropertiesBeanThatInheritsItselfIsReported(t *testing.T) {
	const factory = `class="org.springframework.beans.factory.config.PropertiesFactoryBean"`
	for _, children := range []int{1, 5} {
		_, log := open(t, `<bean id="x" `+factory+`><property name="propertiesArray"><list>`+
			strings.Repeat(`<bean parent="x" `+factory+`/>`, children)+`</list></property></bean>`+
			`<bean `+plainConfigurer+` p:properties-ref="x"/>`, nil)
		if len(log.Notices) == 0 || log.Notices[0].Text != "properties cannot be read from <bean>" {
			t.Errorf("%d inner beans: got %.200v", children, log.Notices)
		}
	}
}

func TestExpressionsHaveSpringsValues(t *testing.T) {
	host, _ := os.Hostname()
	d, _ := open(t, `<properties id="app"><prop key="a.b">c</prop><prop key="x">y</prop></properties>`,
		nil)
	for text, want := range map[string]string{
		"#{systemProperties['defined']}-#{systemEnvironment.MY_NAME}": "D-variable",
		`#{environment["my.name"]}`:                                   "variable",
		"#{systemEnvironment['NONE'] ?: 'it''s }'}":                   "it's }",
		"a#{systemEnvironment['NONE']}b":                              "ab",
		"#{systemEnvironment['NONE']?.trim() ?: 1}":                   "1",

		"#{2+3*4} #{(2+3)*4} #{7/2} #{-7 % 4} #{64L*1024} #{'a'+1+2}": "14 20 3 -3 " +
			"65536 a12",
		"#{61616 + T(java.lang.Integer).parseInt(systemEnvironment['ID'])}": "61623",

		"#{systemEnvironment['NONE'] != null ? systemEnvironment['NONE'].trim() : 'no'}": "no",

		"#{1 < 2 and !(2 <= 1) or false}":                                 "true",
		"#{T(System).getenv('ID')} #{T(System).getProperty('none', 'd')}": "7 d",
		"#{T(java.net.InetAddress).getLocalHost().hostName}":              host,
		"#{app['a.b']}#{@app.x.toUpperCase()}":                            "cY",
		"#{1/0}":                                                          errDivision.Error(),
		"#{1+":                                                            errUnclosed.Error(),
		"#{1 " +
			"2}": errUnsupported.Error(),
		"#{}":                        errUnsupported.Error(),
		"#{1.5}":                     errUnsupported.Error(),
		"#{secret}":                  errUnsupported.Error(),
		"#{T(Runtime).getRuntime()}": errUnsupported.Error(),
		"#{" + strings.Repeat("(", 9999) +
			"}": errUnsupported.Error(),
		"#{'a' + systemEnvironment['NONE']}": "the " +
			"expression #{...} needs NONE, which is not set",
	} {
		result, err := d.Evaluate(text)
		if err != nil {
			result.Text = err.Error()
		}
		if result.Text != want {
			t.Errorf("%.80s: got %q, want %q", text, result.Text, want)
		}
	}
}

// The values were made by Jasypt 1.9.3 from the text "manager" with the password "activemq".
func TestDecryptsWhatJasyptEncrypts(t *testing.T) {
	for algorithm, value := range map[string]string{
		"PBEWithMD5AndDES":            "SMSX231o++amP4Nn52OzNQ==",
		"PBEWITHSHA1ANDDESEDE":        "w3guqBMLsnPXdMSV5JNq0w==",
		"PBEWITHHMACSHA256ANDAES_256": "ceEEwlAwq9980vr0x1VaXSkkdV0ZoZzaLMzvb/Yax61ALkL9kTE+PUYRbTlka4iF",
		"PBEWITHHMACSHA512ANDAES_256": "GY0Iui36SG66M+jFSdqOTiymaqjG3kwDgJffhhKuV7kTz6ztlKVKOMHOziJG9F6h",
	} {
		d, log := open(t, `<bean class="org.jasypt.X" `+
			`p:algorithm="`+algorithm+`"/><bean `+plainConfigurer+` p:properties="v=ENC(`+value+`)"/>`, nil)
		if got := resolved(d, log, "${v}"); got != "manager" {
			t.Errorf("%s: %s", algorithm, got)
		}
		j := jasypt.Cipher{Algorithm: algorithm, Password: "wrong"}
		if got, err := j.Decrypt(value); err == nil {
			t.Errorf("%s decrypts with a wrong password to %q", algorithm, got)
		}
		j.Password = "activemq"
		for _, bad := range []string{"", "x", "AAAA", "AAAAAAAAAAA=", value[:len(value)-4]} {
			if _, err := j.Decrypt(bad); err == nil {
				t.Errorf("%s decrypts %q", algorithm, bad)
			}
		}
	}
}

func FuzzEvaluate(f *testing.F) {
	f.Add("#{systemEnvironment['A']?.trim() ?: (1+2)*3 > 4 ? T(System).getenv('B') : 'c'}")
	f.Fuzz(func(t *testing.T, text string) {
		d, _ := open(t, "", nil)
		if result, err := d.Evaluate(text); !strings.Contains(text, "#{") && (err != nil ||
			result.Text != text) {
			t.Errorf("%q without an expression became %q, %v", text, result.Text, err)
		}
	})
}

func TestAPropertyThatCannotBeDecodedFailsAloneAndTakesNoDefault(t *testing.T) {
	d, log := open(t, `<bean `+plainConfigurer+` p:location="p" p:fileEncoding="UTF-8"/>`,
		map[string]string{"/conf/p": "# \xe4\ngood=ä\nbad=\xe4\n"})
	if got := resolved(d, log, "${good}"); got != "ä" || len(log.Problems) > 0 {
		t.Errorf("the valid property is %q, with the problems %v", got, log.Problems)
	}
	if len(log.Notices) != 1 || log.Notices[0].Pos.Line != 3 {
		t.Errorf("the notices are %v, want one about line 3", log.Notices)
	}
	if got := resolved(d, log, "${bad:default}"); !strings.Contains(got, "/conf/p:3") {
		t.Errorf("the invalid property gives %q", got)
	}
}
