// Command chaos runs the fault injection scenarios of package chaos, and prints a table of results. Each scenario runs
// in its own Linux namespaces. Use scripts/chaos.sh to build and run the command.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/assay-vision/assay/test/chaos"
)

func main() {
	var cfg chaos.Config
	flag.StringVar(&cfg.Assayd, "assayd", "build/chaos/assayd", "the node's program")
	flag.StringVar(&cfg.Models, "models", "benchmarks/models", "the model repository")
	flag.StringVar(&cfg.Dir, "inside", "", "internal: play one scenario in this directory, and print JSON")
	keep := flag.Bool("keep", false, "keep the logs and data of scenarios that pass, too")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var err error
	if cfg.Dir != "" {
		err = json.NewEncoder(os.Stdout).
			Encode(chaos.Run(ctx, cfg, flag.Arg(0), slog.New(slog.NewTextHandler(os.Stderr, nil))))
	} else {
		err = playAll(ctx, cfg, flag.Args(), *keep)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
		os.Exit(1)
	}
}

func playAll(ctx context.Context, cfg chaos.Config, names []string, keep bool) (err error) {
	for _, name := range names {
		if !slices.Contains(chaos.Scenarios(), name) {
			return fmt.Errorf("there is no scenario %q: choose from %s", name, strings.Join(chaos.Scenarios(), ", "))
		}
	}
	if len(names) == 0 {
		names = chaos.Scenarios()
	}
	began := time.Now()
	var failed []string
	fmt.Println(chaos.Header())
	for _, name := range names {
		if cfg.Dir, err = os.MkdirTemp("", "assay-chaos-"+name+"-"); err != nil {
			return err
		}
		before := readCPUTimes()
		row, err := playIsolated(ctx, cfg, name)
		if ctx.Err() != nil {
			return errors.Join(context.Cause(ctx), os.RemoveAll(cfg.Dir))
		} else if err != nil {
			row = chaos.Row{Scenario: name, Error: err.Error()}
		}
		if fmt.Println(row); row.Failure() != "" {
			failed = append(failed, name)
			printCPUShares(before, readCPUTimes())
		}
		if keep || row.Failure() != "" {
			fmt.Println("    logs and data:", cfg.Dir)
		} else if err := os.RemoveAll(cfg.Dir); err != nil {
			return err
		}
	}
	fmt.Printf("%d of %d scenarios passed in %v\n",
		len(names)-len(failed), len(names), time.Since(began).Round(time.Second))
	if len(failed) > 0 {
		return fmt.Errorf("bars were missed: CHAOS=%s make chaos plays those again", strings.Join(failed, ","))
	}
	return nil
}

func playIsolated(ctx context.Context, cfg chaos.Config, name string) (row chaos.Row, err error) {
	// Let PostgreSQL, which runs as another user, enter the directory.
	if err := os.Chmod(cfg.Dir, 0o711); err != nil {
		return row, err
	}
	log, err := os.Create(filepath.Join(cfg.Dir, "chaos.log"))
	if err != nil {
		return row, err
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "unshare", "--net", "--ipc", "--pid", "--mount-proc", "--kill-child",
		os.Args[0], "-assayd", cfg.Assayd, "-models", cfg.Models, "-inside", cfg.Dir, name)
	cmd.Stderr = log
	cmd.Env = append(os.Environ(), "TMPDIR="+cfg.Dir)
	out, err := cmd.Output()
	if err != nil {
		return row, fmt.Errorf("the scenario ended without a result: %w: read chaos.log", err)
	}
	err = json.Unmarshal(out, &row)
	return row, err
}

// cpuTimes contains the seconds since the machine started, summed over its cores.
type cpuTimes struct{ busy, idle, steal float64 }

// readCPUTimes returns zeros if /proc/stat cannot be read, because the times only help to explain a failure.
func readCPUTimes() cpuTimes {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return cpuTimes{}
	}
	stat, _ := fs.Stat()
	c := stat.CPUTotal
	return cpuTimes{busy: c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ, idle: c.Idle + c.Iowait, steal: c.Steal}
}

// printCPUShares helps to tell a slow node from a starved machine. A virtual machine can look idle to its user while
// its host gives most of the cores' time to other guests.
func printCPUShares(before, after cpuTimes) {
	busy := after.busy - before.busy
	steal := after.steal - before.steal
	if total := busy + steal + after.idle - before.idle; total > 0 {
		fmt.Printf("    the cores were %.0f %% busy, and their host took another %.0f %% (steal time)\n",
			100*busy/total, 100*steal/total)
	}
}
