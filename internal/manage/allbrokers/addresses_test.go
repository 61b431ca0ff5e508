package allbrokers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func listOf(t *testing.T, text string) (addressList, error) {
	path := filepath.Join(t.TempDir(), FileName)
	must.OK(t, os.WriteFile(path, []byte(text), 0o600))
	return readList(path)
}

// This test connects to nothing.
func TestTheLoginGoesOnlyToListedAddressesAndNeverFromTLSToPlainHTTP(t *testing.T) {
	list := must.Get(listOf(t, "\ufeff# hosts\r\nhttps://MQ1.test:8161/ # one\r\n\r\n"+
		"https://*.pods.test:8161\nhttps://proxy.test/mq2\nhttp://plain.test:8161\n"+
		"http://127.0.0.1:8162\nhttps://*.0.2.1:8161"))(t)
	for _, c := range []struct {
		address string
		options Options
		caller  Caller
		want    string
	}{
		{address: "https://mq1.test:8161", want: "true <nil>"},
		{address: "https://proxy.test:443/mq2/", want: "true <nil>"},
		{address: "https://mq-7.pods.test:8161", want: "true <nil>"},
		{address: "https://mq1.test:8162", want: "add the address"},
		{address: "http://mq1.test:8161", want: "add the address"},
		{address: "https://mq1.test.shop.test:8161", want: "add the address"},
		{address: "https://proxy.test/mq2/../other", want: "add the address"},
		{address: "https://a.b.pods.test:8161", want: "add the address"},
		{address: "https://xpods.test:8161", want: "add the address"},
		{address: "https://*.pods.test:8161", want: "add the address"},
		{address: "https://mq-7.pods.test:8161/path", want: "add the address"},
		{address: "https://192.0.2.1:8161", want: "add the address"},
		{address: "http://plain.test:8161", want: "true <nil>"},
		{address: "http://plain.test:8161", options: Options{Encrypted: true}, want: "has no TLS"},
		{address: "http://plain.test:8161", caller: Caller{Encrypted: true}, want: "has no TLS"},
		{address: "http://127.0.0.1:8162", options: Options{Encrypted: true}, want: "true <nil>"},
		{address: "http://127.0.0.1:8163", want: "false <nil>"},
		{address: "http://127.0.0.1:8163/path", want: "its own machine"},
		{address: "http://127.0.0.1:8163", options: Options{HasLogin: true}, want: "its own machine"},
	} {
		network := NewPorts(c.options).For(c.caller)
		withLogin, err := network.permit(must.Get(parseAddress(c.address))(t), list)
		got := fmt.Sprint(withLogin, err)
		if !strings.Contains(got, c.want) || (withLogin && err != nil) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAMistakeInTheFileIsNamedWithoutItsText(t *testing.T) {
	for text, want := range map[string]string{
		"\nmq1:8161":                        ":2: write http://HOST",
		"https://ann:s3cret@mq1":            ":1: write http://HOST",
		"https://mq1, https://mq2":          ":1: write one address on each line",
		"https://mq*.test":                  ":1: * can only stand",
		"https://*":                         ":1: * can only stand",
		strings.Repeat("#", maxFileBytes+1): "larger than 1 MiB",
	} {
		list, err := listOf(t, text)
		if got := fmt.Sprint(err); list != nil || !strings.Contains(got, want) ||
			strings.Contains(got, "s3cret") {
			t.Errorf("%.40q: %v, want %s", text, err, want)
		}
	}
	if err := CheckFile(t.TempDir()); err == nil {
		t.Error("a directory is taken for an empty file")
	}
}

func TestAFileInUTF16IsRead(t *testing.T) {
	text := "\xff\xfe" + strings.Join(strings.Split("https://mq2:8161\r\n", ""), "\x00") + "\x00"
	list := must.Get(listOf(t, text))(t)
	if len(list) != 1 || list[0].String() != "https://mq2:8161" {
		t.Errorf("got %v, want https://mq2:8161", list)
	}
}
