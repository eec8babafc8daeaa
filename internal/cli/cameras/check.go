package cameras

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/capture/agent"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/usage"
)

func (c *command) checkCommand() *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "check [NAME ...]",
		Short: "Take one image of each camera and report what would fail",
		Long: "Configure each camera, take one image, and have a node inspect it as a simulated frame, which is\n" +
			"not recorded as a part. Files in a watched folder stay where they are.\n\n" +
			"Exit status: 0 no camera would fail, 3 one would, 1 an error, 2 wrong usage.",
		Example: "  assay cameras check\n" +
			"  assay cameras check top --wait 1m   # time to pass a part through the light barrier",
		RunE: func(cmd *cobra.Command, names []string) error {
			cfg, err := agent.Load(c.file)
			if err != nil {
				return err
			}
			if wait <= 0 || wait > inspection.UnlimitedBudget {
				return fmt.Errorf("%w: --wait is %v: give a positive time of up to 1h", usage.Err, wait)
			}
			for _, name := range names {
				if _, ok := cfg.Camera(name); !ok {
					return fmt.Errorf("%w: %s has no camera %q: 'assay cameras' lists them", usage.Err, c.file, name)
				}
			}
			cfg.Cameras = slices.DeleteFunc(cfg.Cameras, func(cam agent.Camera) bool {
				return len(names) > 0 && !slices.Contains(names, cam.Name)
			})
			return c.report(c.check(cmd.Context(), cfg, wait))
		},
	}
	cmd.Flags().
		DurationVar(&wait, "wait", 10*time.Second, "how long to wait for an image, for a node, and for its verdict")
	return cmd
}

// check tests all cameras concurrently, because in production they also compete for the network.
func (c *command) check(ctx context.Context, cfg *agent.Config, wait time.Duration) []agent.Finding {
	status, _ := agentStatus(ctx, cfg)
	findings := make([][]agent.Finding, len(cfg.Cameras))
	var work sync.WaitGroup
	for i, cam := range cfg.Cameras {
		streams := slices.ContainsFunc(status.Cameras, func(s agent.CameraStatus) bool {
			return s.Name == cam.Name && s.State == camera.Streaming
		})
		work.Go(func() {
			findings[i] = agent.Check(ctx, cam, agent.CheckOptions{
				Client:  c.client(),
				Wait:    wait,
				Running: streams,
				Defocus: defocus,
			})
		})
	}
	work.Wait()
	return slices.Concat(findings...)
}

func (c *command) report(findings []agent.Finding) (err error) {
	if c.JSON {
		err = printJSON(c.App, findings)
	} else {
		err = c.PrintTable("CAMERA\tRESULT\tDETAIL", func(w io.Writer) {
			for _, f := range findings {
				for line := range strings.SplitSeq(f.Text, "\n") {
					printRow(w, f.Camera, string(f.Level), line)
				}
			}
		})
	}
	var failed []string
	for _, f := range findings {
		if f.Level == agent.Error {
			failed = append(failed, f.Camera)
		}
	}
	if err == nil && len(failed) > 0 {
		return &cli.CheckError{Reason: "these cameras would fail: " + strings.Join(slices.Compact(failed), ", ")}
	}
	return err
}
