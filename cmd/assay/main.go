// Command assay is the command line of Assay: it streams frames into a node and shows the results.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
)

// version is set by the linker.
var version = "dev"

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it; otherwise it means that the terminal closed
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	code := run(ctx, os.Args[1:])
	stop()
	os.Exit(code)
}

// run returns the exit status: 0 success, 1 an error, 2 wrong usage, 3 a failed check (cli.CheckError).
func run(ctx context.Context, args []string) int {
	root := newRoot() //nolint:contextcheck // cobra hands each command its context
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	var bad *cli.CheckError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &bad):
		fmt.Fprintln(os.Stderr, "assay:", bad)
		return 3
	case errors.Is(err, errUsage):
		fmt.Fprintln(os.Stderr, usage.Explain(cmd, err))
		return 2
	}
	fmt.Fprintln(os.Stderr, "assay:", err)
	return 1
}
