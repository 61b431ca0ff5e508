package messaging

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/verify"
)

// Verify is hopwire verify.
type Verify struct {
	URLs      []string      `arg:"" optional:"" name:"url" sep:"none" help:"@verifyURLs"`
	BrokerURL string        `name:"brokerUrl" aliases:"amqurl" placeholder:"URL" help:"One more URL."`
	Duration  time.Duration `default:"1m" help:"How long the applications send."`
	Rate      int           `default:"20" help:"Messages a second of each application, at most."`
	Redeploy  time.Duration `default:"20s" help:"@verifyRedeploy"`
	Wait      time.Duration `default:"1m" help:"@verifyWait"`
	Only      []string      `placeholder:"APPLICATION" help:"@verifyOnly"`
	Prefix    string        `default:"hopwire.verify" help:"The start of the destinations' names."`
	All       bool          `help:"List each anomaly, not only three of each cause."`
	JSON      bool          `help:"Print the report as JSON, with each anomaly."`

	Brokers []string `name:"broker" short:"b" sep:"none" placeholder:"NAME" help:"@verifyBroker"`
	loginFlags
	tlsFlags
}

const (
	maxVerifyRate = 10_000
	// maxVerifyMessages limits those of one application, because the ledgers are in memory.
	maxVerifyMessages = 2_000_000
	// minVerifyWait outlasts the delay of a scheduled message and the pause of a redeployment.
	minVerifyWait = 5 * time.Second
	minProbeWait  = 10 * time.Second
	// verifyLineInterval is the time between two lines of progress outside a terminal.
	verifyLineInterval = 10 * time.Second
)

func (c *Verify) validate() error {
	// A wildcard or a comma would let the run consume and delete the user's own destinations.
	plainName := regexp.MustCompile(`^[\pL\pN_-]+(\.[\pL\pN_-]+)*$`)
	switch {
	case c.Rate < 1 || c.Rate > maxVerifyRate:
		return fmt.Errorf("--rate %d is out of range; use 1 to %d", c.Rate, maxVerifyRate)
	case c.Duration < time.Second:
		return errors.New("--duration is too short; use at least 1s")
	case c.Duration.Seconds()*float64(c.Rate) > maxVerifyMessages:
		return fmt.Errorf("an application can send at most %d messages; lower --rate or --duration",
			maxVerifyMessages)
	case c.Redeploy != 0 && c.Redeploy < time.Second:
		return errors.New("--redeploy is too short; use at least 1s, or 0 for never")
	case c.Wait < minVerifyWait:
		return fmt.Errorf("--wait is too short; use at least %s", minVerifyWait)
	case len(c.Prefix) > 100 || !plainName.MatchString(c.Prefix):
		return errors.New("--prefix is not valid; use up to 100 letters, digits, _ and -, with" +
			" dots between the elements")
	}
	for _, name := range c.Only {
		if all := verify.Applications(); !slices.Contains(all, name) {
			return fmt.Errorf("--only: there is no application %q; use %s", name, strings.Join(all, ", "))
		}
	}
	return nil
}

// Run runs the applications until the time is up or it is interrupted, and prints the report.
func (c *Verify) Run(ctx context.Context, s *command.Streams) error {
	c.Prefix = strings.TrimSuffix(c.Prefix, ".")
	if err := c.validate(); err != nil {
		return command.UsageError(err.Error())
	}
	view := &verifyView{line: command.Progress{Out: s.Err, On: command.IsTerminal(s.Err)}}
	run, err := c.start(ctx, view)
	if err != nil {
		return err
	}
	var names []string
	for _, p := range run.Progress() {
		names = append(names, p.Application)
	}
	view.say(fmt.Sprintf("Running for %s on %s %s: %s.", c.Duration,
		plural.Form(len(run.Brokers()), "broker", "brokers"), strings.Join(run.Brokers(), ", "),
		strings.Join(names, ", ")))
	view.say("The destinations have " + run.Prefix() + " in their names, and are deleted at the end.")
	view.say("Restart, kill or cut anything, and restore it before the end. Ctrl-C ends early.")

	showing := rungroup.New(context.Background())
	showing.Go("progress", func(ctx context.Context) error {
		view.follow(ctx, run)
		return nil
	})
	select {
	case <-time.After(c.Duration):
	case <-ctx.Done():
	}
	view.say(fmt.Sprintf("Waiting for the last messages. It gives up after %s without one (--wait).",
		c.Wait))
	report := run.Finish(context.WithoutCancel(ctx))
	showing.Stop()
	_ = showing.Wait() // it returns no error
	return c.print(s, report)
}

func (c *Verify) start(ctx context.Context, view *verifyView) (*verify.Run, error) {
	if c.BrokerURL != "" {
		c.URLs = append(c.URLs, c.BrokerURL)
	}
	for _, name := range c.Brokers {
		url, err := urlOfBroker(ctx, name)
		if err != nil {
			return nil, err
		}
		c.URLs = append(c.URLs, url)
	}
	if err := c.readPassword(); err != nil {
		return nil, err
	}
	if len(c.URLs) == 0 {
		c.URLs = []string{cmp.Or(os.Getenv(urlVariable), LocalURL)}
	}
	urls := strings.Join(c.URLs, " ")
	c.User, c.Password = loginFor(urls, c.User, c.Password)
	withTLS, err := c.option(urls)
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, url, clientID string, o ...client.Option) (*client.Conn, error) {
		o = append(o, withTLS, client.WithClientID(clientID))
		if c.User != "" || c.Password != "" {
			o = append(o, client.WithLogin(c.User, c.Password))
		}
		return client.Dial(ctx, url, o...)
	}
	run, err := verify.Start(ctx, verify.Options{URLs: c.URLs, Dial: dial, Prefix: c.Prefix,
		Only: c.Only, Rate: c.Rate, Redeploy: c.Redeploy, DrainWait: c.Wait,
		ProbeWait: max(minProbeWait, c.Wait/6),
		OnEvent:   func(e verify.Event) { view.say(e.Time.Format(verify.TimeFormat) + " " + e.Text) }})
	if refused, is := errors.AsType[*client.BrokerError](err); is {
		err = fmt.Errorf("%w%s", err, loginHint(refused, c.User, strings.Contains(urls, "ssl:")))
	}
	if hint := c.variablesHint(urls); err != nil && hint != "" {
		err = fmt.Errorf("%w%s; for two linked clusters, use the script admin/link-HUB.sh", err, hint)
	}
	return run, err
}

// print writes the report, and returns the exit code of its verdict.
func (c *Verify) print(s *command.Streams, report *verify.Report) error {
	if c.JSON {
		text, err := json.MarshalIndent(report, "", "  ")
		if err != nil {
			return err
		}
		terminal.Fprintf(s.Out, "%s\n", terminal.JSON(text))
	} else {
		report.Print(s.Out, c.All)
	}
	switch report.Verdict {
	case verify.Failed:
		return command.ExitStatus(1)
	case verify.Incomplete:
		return command.ExitStatus(3)
	}
	return nil
}

// verifyView prints the events and the progress of a run to standard error.
type verifyView struct {
	mu   sync.Mutex
	line command.Progress
}

func (v *verifyView) say(text string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.line.Clear()
	terminal.Fprintln(v.line.Out, text)
}

// follow shows the totals until ctx ends.
func (v *verifyView) follow(ctx context.Context, run *verify.Run) {
	interval := verifyLineInterval
	if v.line.On {
		interval = time.Second
	}
	began := time.Now()
	for ticks := time.Tick(interval); ; {
		select {
		case <-ticks:
			v.show(time.Since(began), run.Progress())
		case <-ctx.Done():
			v.mu.Lock()
			v.line.Clear()
			v.mu.Unlock()
			return
		}
	}
}

func (v *verifyView) show(elapsed time.Duration, applications []verify.Progress) {
	var total verify.Progress
	for _, p := range applications {
		total.Confirmed += p.Confirmed
		total.Missing += p.Missing
		total.Anomalies += p.Anomalies
	}
	text := fmt.Sprintf("%s: %d confirmed, %d under way, %d %s", elapsed.Round(time.Second),
		total.Confirmed, total.Missing, total.Anomalies,
		plural.Form(total.Anomalies, "anomaly", "anomalies"))
	if !v.line.On {
		v.say(text)
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.line.Show(text)
}
