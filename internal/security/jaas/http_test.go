package jaas

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
)

func serviceAt(url string) string {
	return httpClass + ` required httpTimeout=25000 url="` + url + `" `
}

func TestALoginServiceGetsRabbitMQsRequestOverVerifiedTLS(t *testing.T) {
	service := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a part does not match
		got := fmt.Sprintf("%s %s %s %s", r.Method, r.URL, r.Header.Get("Content-Type"), body)
		const want = "POST /auth/user application/x-www-form-urlencoded" +
			" password=a%26b%3D+%C3%A4&username=ann"
		if got != want {
			t.Errorf("request = %q, want %q", got, want)
		}
		fmt.Fprint(w, "allow administrator management")
	}))
	defer service.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: service.Certificate().Raw})
	trusting := func(url string) fixture {
		return setUp(t, serviceAt(url+"/auth/user")+"caCertificate=ca.pem", files{"ca.pem": string(ca)})
	}
	f := trusting(service.URL)
	f.expect("ann", "a&b= ä", "ann [administrator management]")
	// None of these may reach the service.
	f.expect("ann", "", "the password is empty")
	f.expect("", "x", "no user name")
	f.expect("ann", strings.Repeat("x", 20_000), "more than 16384 bytes")
	trusting(strings.Replace(service.URL, "127.0.0.1", "localhost", 1)).expect("ann", "x",
		unchecked+"x509")
}

func TestOnlyAllowLogsInAndAFailingServiceIsAProblemUntilItAnswers(t *testing.T) {
	cases := []struct {
		status     int
		body, want string
		isOutage   bool
	}{
		{200, "allow", "0 []", false},
		{201, " Allow b  A\r\n", "1 [A b]", false},
		{200, "allowed PLANTED", "neither allow nor deny", true},
		{200, "deny", "has denied", false},
		{200, "", "neither allow nor deny", true},
		{200, "deny PLANTED is wrong", "has denied", false},
		{500, "allow PLANTED", "status 500", true},
		{401, "allow", "has denied", false},
		{307, "allow", "status 307", true},
		{200, "allow " + strings.Repeat("x", 70_000), "more than 65536 bytes", true},
	}
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			t.Errorf("the password has followed a redirect to %s", r.URL)
		}
		i, err := strconv.Atoi(r.PostFormValue("username"))
		if err != nil {
			<-r.Context().Done()
			return
		}
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(cases[i].status)
		fmt.Fprint(w, cases[i].body)
	}))
	defer service.Close()
	f := setUp(t, serviceAt(service.URL+"/?key=PLANTED"), nil)
	for i, c := range cases {
		if c.isOutage {
			c.want = unchecked + c.want
		}
		f.expect(strconv.Itoa(i), "PLANTED", c.want)
		problems := f.Check()
		if (len(problems) > 0) != c.isOutage || strings.Contains(fmt.Sprint(problems), "PLANTED") {
			t.Errorf("after %d %.20q: problems = %v, want an outage: %t, and no secret", c.status, c.body,
				problems, c.isOutage)
		}
	}
	impatient := strings.Replace(serviceAt(service.URL), "25000", "20", 1)
	setUp(t, impatient, nil).expect("hangs", "x", unchecked+"no answer within 20ms")
}

func TestTheOptionsOfALoginServiceAreCheckedWithoutAskingIt(t *testing.T) {
	for options, want := range map[string]string{
		``:                            "url is missing or invalid",
		`url="login.invalid/user"`:    "url is missing or invalid",
		`url="http://login.invalid/"`: "without TLS",

		`url="https://login.invalid/" httpTimeout="5s"`:   "from 1 to 25000",
		`url="https://login.invalid/" http_method=get`:    "has no option",
		`url="https://login.invalid/" caCertificate=none`: "caCertificate: ",
		`url="https://login.invalid/" httpMethod=put`:     "write post or get",
		`url="https://login.invalid/" httpTimeout=3`:      "only 3 ms",
		`url="https://login.invalid/" httpTimeout=30`:     "httpTimeout=25000",
		`url="https://login.invalid/user "`:               "ends in a blank",
	} {
		problems := setUp(t, httpClass+" required "+options, nil).Check()
		if len(problems) != 1 || !strings.Contains(problems[0].Error(), want) {
			t.Errorf("%s: problems = %v, want one with %q", options, problems, want)
		}
	}
}

func TestTheFixForALoginModuleInJavaNamesTheLoginService(t *testing.T) {
	problems := setUp(t, "com.example.Own required", nil).Check()
	if len(problems) != 1 || !strings.Contains(problems[0].Fix, httpClass) {
		t.Errorf("problems = %v, want one whose fix names %s", problems, httpClass)
	}
}

func TestAServiceThatReadsOnlyTheQueryWorksWithGetAndIsOtherwiseNamed(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.RawQuery == "key=k&password=a%26b&username=ann":
			fmt.Fprint(w, "allow shop")
		case r.URL.Query().Get("username") == "echo":
			if socket, _, err := http.NewResponseController(w).Hijack(); err == nil {
				fmt.Fprintf(socket, "GET %s HTTP/1.1\r\n", r.URL)
				socket.Close()
			}
		default:
			fmt.Fprint(w, "deny")
		}
	}))
	defer service.Close()
	module := serviceAt(service.URL + "/?key=k")
	setUp(t, module, nil).expect("ann", "a&b", "set httpMethod=get")
	f := setUp(t, module+"httpMethod=get", nil)
	f.expect("ann", "a&b", "ann [shop]")
	f.expect("ann", "wrong", "has denied the login)")
	f.expect("echo", "PLANTED", unchecked+"fails: its answer is not HTTP)")
}
