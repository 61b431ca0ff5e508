package cli

import (
	"context"
	"fmt"
	"os"
	"time"

	"hopwire/internal/cli/command"
	"hopwire/internal/cli/handover"
	"hopwire/internal/server"
)

// defaultHandOverWait is the default of hopwire hand-over --wait.
const defaultHandOverWait = 20 * time.Second

// handOverCommand is hopwire hand-over.
type handOverCommand struct {
	File string `arg:"" help:"The configuration file of the stopped broker."`

	To            []string      `placeholder:"BROKER" help:"@handOverTo"`
	PeerConnector []string      `placeholder:"NAME" help:"@peerConnector"`
	Timeout       time.Duration `default:"10m" help:"Give up after this time."`
	Wait          time.Duration `default:"20s" help:"@handOverWait"`

	Compat int               `help:"As for hopwire start." enum:"0,5,6" default:"0"`
	Define map[string]string `short:"D" mapsep:"none" placeholder:"NAME=VALUE" help:"@startDefine"`
	OneHop bool              `help:"As for hopwire start."`

	clientsFlag `embed:""`

	IgnoreSecurity       bool `help:"As for hopwire start."`
	IgnoreUnknownPlugins bool `help:"As for hopwire start."`
}

// Run empties a stopped broker.
func (c *handOverCommand) Run(ctx context.Context, s *command.Streams) error {
	if c.Timeout <= 0 || c.Wait <= 0 {
		return command.UsageError("--timeout and --wait must be greater than 0")
	}
	start := startCommand{Files: []string{c.File}, Compat: c.Compat, Define: c.Define,
		OneHop: c.OneHop, Clients: c.Clients,
		IgnoreSecurity: c.IgnoreSecurity, IgnoreUnknownPlugins: c.IgnoreUnknownPlugins}
	err := adoptService(start.Files, &start.Define, s.Err)
	if err != nil {
		return err
	}
	return start.handOver(ctx, s, handover.Options{To: c.To, Connectors: c.PeerConnector,
		Timeout: c.Timeout, Wait: c.Wait})
}

// handOver empties the stopped broker that the command would start.
func (c *startCommand) handOver(ctx context.Context, s *command.Streams, o handover.Options) error {
	if len(c.Files) == 0 {
		return command.UsageError("the default configuration has no peer to hand messages to")
	}
	file, err := fileOf(c.Files[0])
	if err != nil {
		return err
	}
	log, err := c.Open(s, false)
	if err != nil {
		return err
	}
	defer log.Close(nil)
	log.Release()
	options := server.Options(c.options(log.Logger))
	options.NoWait, options.StrictListeners = true, false
	setup, err := readInTime(ctx, file, func() (*server.Setup, error) {
		return server.Load(file, options)
	})
	if err != nil {
		return err
	}
	// Starting without a store would create an empty one, and wrongly report that nothing is left.
	dir := setup.StoreDirectory()
	if info, err := os.Stat(dir); dir != "" && (err != nil || !info.IsDir()) {
		return command.UsageError(fmt.Sprintf("there is no store in %s; run the command in the broker's"+
			" working directory, with its variables and -D options", dir))
	}
	o.Progress = s.Err
	return handover.Run(ctx, setup, o, s.Out)
}
