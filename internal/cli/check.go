package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/alecthomas/kong"

	"hopwire/internal/cli/checkreport"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/config"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/web/jolokia"
)

// checkCommand is hopwire check.
type checkCommand struct {
	Files []string `arg:"" name:"file" help:"The activemq.xml of each broker."`

	All  bool              `help:"Also list harmless settings that have no effect."`
	JSON bool              `help:"Print the report as JSON."`
	Path pathQuestion      `placeholder:"QUEUE FROM TO" help:"Print the route of a queue."`
	Host map[string]string `mapsep:"none" placeholder:"HOST=BROKER" help:"@simHost"`

	Production bool `help:"Also go through the checklist for production."`
	Strict     bool `help:"${strictHelp}"`

	configFlags
	OneHop      bool `help:"@startOneHop"`
	clientsFlag `embed:""`
	jmxFlags    `embed:""`

	IgnoreSecurity       bool `help:"Judge the files as start --ignore-security would."`
	IgnoreUnknownPlugins bool `help:"Judge the files as start --ignore-unknown-plugins would."`
}

// pathQuestion is the three values of --path.
type pathQuestion struct {
	given           bool
	queue, from, to string
}

// Decode implements kong.MapperValue.
func (q *pathQuestion) Decode(ctx *kong.DecodeContext) error {
	for _, value := range []*string{&q.queue, &q.from, &q.to} {
		if err := ctx.Scan.PopValueInto("value", value); err != nil {
			return errors.New("it takes three values: a queue and two broker names")
		}
	}
	q.given = true
	return nil
}

// verdictCodes are the exit codes of the verdicts.
var verdictCodes = map[configcheck.Verdict]command.ExitStatus{
	configcheck.Served: 0, configcheck.PartlyServed: 1, configcheck.Refused: 2,
}

// Run checks the files and prints the report.
func (c *checkCommand) Run(ctx context.Context, s *command.Streams) error {
	if c.Production && c.Path.given {
		return command.UsageError("--production and --path are different questions; give one")
	}
	if c.Strict && !c.Production {
		return command.UsageError("--strict applies to the checklist; add --production")
	}
	adoptServiceForCheck(c.Files, &c.Define, s.Err, &c.JMXPassword, &c.JMXAccess)
	files, err := c.read(ctx)
	if err != nil {
		return err
	}
	report, err := configcheck.Check(files, c.Host)
	if err != nil {
		return command.UsageError(err.Error())
	}
	o := checkreport.Options{All: c.All, JSON: c.JSON}
	// The route in a file that cannot be read is unknown, so the report explains that instead.
	if q := c.Path; q.given && report.Readable() {
		path, err := report.Path(q.queue, q.from, q.to)
		if err != nil {
			return command.UsageError("--path: " + err.Error())
		}
		if err := checkreport.Path(s.Out, report, path, o); err != nil || path.Found {
			return err
		}
		return command.ExitStatus(exitFailed)
	}
	if c.Production {
		report.CheckProduction(c.Strict)
	}
	if err := checkreport.Report(s.Out, report, o); err != nil {
		return err
	}
	if report.Verdict() == configcheck.Served && !report.IsReady() {
		return command.ExitStatus(exitFailed)
	}
	return verdictCodes[report.Verdict()]
}

// read reads each file once. Paths stay as they were typed, which keeps the report short.
func (c *checkCommand) read(ctx context.Context) ([]*configcheck.File, error) {
	if len(c.Files) > configcheck.MaxFiles {
		return nil, command.UsageError(fmt.Sprintf("%d files were given; check at most %d at a time",
			len(c.Files), configcheck.MaxFiles))
	}
	o := configcheck.Options{
		Compat: c.Compat, Defines: c.Define, OneHop: c.OneHop, Clients: config.Clients(c.Clients),
		IgnoreSecurity: c.IgnoreSecurity, IgnoreUnknownPlugins: c.IgnoreUnknownPlugins}
	var files []*configcheck.File
	seen := map[string]bool{}
	for _, arg := range c.Files {
		path, err := fileOf(arg)
		if err != nil {
			return nil, err
		}
		if cluster.IsShared(path) {
			return nil, command.UsageError(arg + " needs a host's own files; check it with hopwire deploy" +
				" --dry-run, or run hopwire init --update and check the copies in the hosts' directories")
		}
		if seen[path] {
			continue
		}
		seen[path] = true
		if abs, err := filepath.Abs(arg); err == nil && abs == path {
			path = arg
		}
		file, err := readInTime(ctx, path, func() (*configcheck.File, error) {
			file := configcheck.Read(path, o)
			checkHTTPPeers(file)
			checkJolokiaPolicy(file)
			c.checkJMX(file)
			return file, nil
		})
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// checkHTTPPeers adds a risk if the file of peers beside a configuration has a mistake.
func checkHTTPPeers(f *configcheck.File) {
	if f.Config == nil || config.IsBrokerURI(f.Path) {
		return
	}
	path := filepath.Join(filepath.Dir(f.Path), allbrokers.FileName)
	if err := allbrokers.CheckFile(path); err != nil {
		f.Findings = append(f.Findings, configcheck.Finding{Level: configcheck.Risk,
			Rule: configcheck.HTTPPeers, Pos: f.Config.Broker().Pos, Text: err.Error(),
			Consequence: "no address counts as listed, so --all-brokers reaches no other broker",
			Fix:         "correct " + allbrokers.FileName, StrictOnly: true})
	}
}

// checkJolokiaPolicy adds a finding if jolokia-access.xml has a mistake. A flag can open the HTTP
// port, so the file also counts for a configuration without a web server.
func checkJolokiaPolicy(f *configcheck.File) {
	if f.Config == nil {
		return
	}
	if _, err := jolokia.ReadPolicy(f.Config.JolokiaPolicy); err != nil {
		f.Findings = append(f.Findings, configcheck.Finding{Level: configcheck.NotServed,
			Rule: configcheck.JolokiaPolicy, Pos: f.Config.Broker().Pos, Text: err.Error(),
			Consequence: "Jolokia refuses all requests", Fix: "correct that file",
			StrictOnly: f.Config.Web == nil})
	}
}

// strictHelp is the help of --strict, which is too long for a field's tag.
const strictHelp = "With --production, fail for every risk, including risks that earlier releases" +
	" did not report."
