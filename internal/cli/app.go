// Package cli contains the code that the commands of assay share: choosing and calling a node, opening image sources
// and camera streams, and formatting terminal output. The commands themselves are in its subpackages.
package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"golang.org/x/term"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli/usage"
)

// App is the state that all commands share: the node to call and the output settings.
type App struct {
	target
	JSON bool
	Out  io.Writer
	// Width is the terminal's width in characters, or 0 for no limit.
	Width int
	// Program is the path of this executable. It is used in messages that suggest a command to run.
	Program string
	// Version is the program's version. Camera streams report it to the node.
	Version string
}

// CheckError reports that a command completed, but its check failed. The program then exits with status 3.
type CheckError struct{ Reason string }

func (e *CheckError) Error() string { return e.Reason }

// Args returns a cobra validator that requires from minArgs to maxArgs arguments. The text `what` describes the
// expected arguments in the error message.
func Args(minArgs, maxArgs int, what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < minArgs || len(args) > maxArgs {
			if err := usage.Mistyped(cmd, args); err != nil {
				return err
			}
			return fmt.Errorf("%w: %d arguments given, want %s", usage.Err, len(args), what)
		}
		return nil
	}
}

// CallContext returns a context with the timeout for one unary RPC.
func CallContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, 30*time.Second)
}

// WrapError prefixes an error from a node with the action that failed. If no node answered, the message also explains
// how to reach one.
func (a *App) WrapError(action string, err error) error {
	// A running node also answers with Unavailable, for example while its database is down. Its own message is then
	// the right advice, and starting a node is not.
	if status.Code(err) == codes.Unavailable && !strings.Contains(err.Error(), inspection.ErrNotReady.Error()) {
		return fmt.Errorf(
			"%s: no node answers at %s: start one with 'assayd', or name another with --addr (its gRPC "+
				"port, not its HTTP port); if the node requires credentials, use --addr "+
				"unix:DATA_DIR/control.sock on its machine, or --as FILE from another (%s)",
			action,
			a.Addr,
			status.Convert(err).Message(),
		)
	}
	if s, ok := status.FromError(err); ok {
		if strings.HasPrefix(s.Message(), action+" ") { // the message already has the prefix
			return errors.New(s.Message())
		}
		return fmt.Errorf("%s: %s", action, s.Message())
	}
	return fmt.Errorf("%s: %w", action, err)
}

// PrintProto writes one message as a line of JSON.
func (a *App) PrintProto(m proto.Message) error {
	b, err := protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal(m)
	if err != nil {
		return fmt.Errorf("write JSON: %w", err)
	}
	// Encode again to get stable output, because protojson deliberately varies its whitespace.
	var raw json.RawMessage = b
	return json.NewEncoder(a.Out).Encode(raw)
}

// PrintJSON writes v as a line of JSON.
func (a *App) PrintJSON(v any) error { return json.NewEncoder(a.Out).Encode(v) }

// PrintTable writes aligned columns.
func (a *App) PrintTable(header string, rows func(w io.Writer)) error {
	w := tabwriter.NewWriter(a.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, header)
	rows(w)
	return w.Flush()
}

// Progress returns a progress bar that is visible only on a terminal. Pass -1 if the total is unknown.
func Progress(total int, what string) *progressbar.ProgressBar {
	if !term.IsTerminal(int(os.Stderr.Fd())) {
		return NoProgress()
	}
	return progressbar.NewOptions(
		total,
		progressbar.OptionSetDescription(what),
		progressbar.OptionSetWriter(os.Stderr),
		progressbar.OptionShowCount(),
		progressbar.OptionShowIts(),
		progressbar.OptionSetItsString("frames"),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionClearOnFinish(),
		progressbar.OptionFullWidth(),
		// Disable the spinner's timer, which has a data race in progressbar 3.19.1. The spinner then advances with each
		// frame instead.
		progressbar.OptionSetSpinnerChangeInterval(0),
	)
}

// Spinner is like Progress, but shows only a description and the elapsed time.
func Spinner(what string) *progressbar.ProgressBar {
	if !term.IsTerminal(int(os.Stderr.Fd())) {
		return NoProgress()
	}
	return progressbar.NewOptions(-1, progressbar.OptionSetDescription(what), progressbar.OptionSetWriter(os.Stderr),
		progressbar.OptionClearOnFinish(), progressbar.OptionSetSpinnerChangeInterval(0))
}

// NoProgress returns a bar that shows nothing.
func NoProgress() *progressbar.ProgressBar {
	return progressbar.NewOptions(-1, progressbar.OptionSetWriter(io.Discard), progressbar.OptionSetVisibility(false))
}

// ProgramPath returns this program's path, relative if it is below the working directory.
func ProgramPath() string {
	program, err := os.Executable()
	if err != nil || os.Args[0] == "assay" { // the shell found it on PATH
		return "assay"
	}
	if cwd, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(cwd, program); err == nil && !strings.HasPrefix(rel, "..") {
			if filepath.Dir(rel) == "." { // A shell would look for a bare name on the PATH.
				return "." + string(filepath.Separator) + rel
			}
			return rel
		}
	}
	return program
}

// ExitStatusHelp is the help text on exit statuses, for commands that never return a CheckError.
const ExitStatusHelp = "Exit status: 0 success, 1 an error, 2 wrong usage."

// Call connects to the node and runs `call` with a timeout. `client` is the constructor of the gRPC client that `call`
// needs. An error from `call` is prefixed with `action`.
func Call[Client any](
	a *App,
	cmd *cobra.Command,
	action string,
	client func(grpc.ClientConnInterface) Client,
	call func(context.Context, Client) error,
) error {
	conn, err := a.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := CallContext(cmd.Context())
	defer cancel()
	if err := call(ctx, client(conn)); err != nil {
		return a.WrapError(action, err)
	}
	return nil
}

// WriteFile creates a file and calls the function `write` to fill it. After an error, the file is removed.
func WriteFile(name string, write func(w io.Writer) error) error {
	f, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("write a file: %w", err)
	}
	if err := errors.Join(write(f), f.Close()); err != nil {
		_ = os.Remove(name)
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
