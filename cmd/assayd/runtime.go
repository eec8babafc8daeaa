package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inference/ort/cudalibs"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/internal/cli/usage"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/node/cudainstall"
)

const nvidiaLicence = "NVIDIA's libraries are proprietary. By using them you accept NVIDIA's licences for CUDA\n" +
	"(https://docs.nvidia.com/cuda/eula/) and for cuDNN. Their texts are installed with them."

// A locator finds the ONNX Runtime library that the node is configured to load. It returns the library's folder and
// version.
type locator func() (dir, version string, err error)

func runtimeCommand(load func() (config.Config, error)) *cobra.Command {
	locate := func() (string, string, error) {
		cfg, err := load()
		if err != nil {
			return "", "", err
		}
		return ort.Locate(cfg.Models.OnnxRuntime)
	}
	cmd := &cobra.Command{
		Use:   "runtime",
		Short: "Install, verify or remove the libraries of OpenVINO or CUDA",
		Args:  noArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(runtimeInstallCommand(locate), runtimeVerifyCommand(locate), runtimeRemoveCommand(locate))
	return cmd
}

func oneRuntime(_ *cobra.Command, args []string) error {
	if len(args) != 1 || args[0] != "cuda" && args[0] != "openvino" {
		return fmt.Errorf("%w: name the runtime: openvino or cuda", usage.Err)
	}
	return nil
}

// pinnedRelease returns the libraries of the named runtime for this machine, and whether there are any.
func pinnedRelease(name string) (_ cudalibs.Release, fits bool) {
	release, fits := cudalibs.Pinned(), runtime.GOARCH == "amd64"
	if name == "openvino" {
		release, fits = cudalibs.PinnedOpenVINO(runtime.GOARCH)
	}
	return release, fits && runtime.GOOS == "linux"
}

type installFlags struct {
	from, index, downloadTo string
	printURLs               bool
}

func runtimeInstallCommand(locate locator) *cobra.Command {
	var flags installFlags
	cmd := &cobra.Command{
		Use:   "install openvino|cuda",
		Short: "Install OpenVINO for the processor and Intel's GPUs, or CUDA for NVIDIA's GPUs",
		Long: "Fetch pinned wheels from PyPI, check their SHA-256 digests, and unpack the libraries beside the\n" +
			"node's ONNX Runtime. The node can keep running. To use a proxy, set https_proxy.\n\n" +
			"OpenVINO runs the faster variants that `assay models optimize` makes. It is 60 MB to download and\n" +
			"160 MB on disk. It generates code at run time, so the command allows that in the package's service.\n\n" +
			"CUDA is 1.5 GB to download and 2.3 GB on disk. NVIDIA's driver is not included.\n" + nvidiaLicence,
		Example: "  sudo assayd runtime install openvino\n" +
			"  assayd runtime install cuda --download-only wheels   # on a machine with internet\n" +
			"  sudo assayd runtime install cuda --from wheels       # on one without",
		Args: oneRuntime,
		RunE: func(cmd *cobra.Command, args []string) error {
			return flags.run(cmd, args[0], locate)
		},
	}
	f := cmd.Flags()
	f.StringVar(&flags.from, "from", "", "take the wheels from this `folder`, without a network")
	f.StringVar(&flags.index, "index-url", "", "`address` of a PyPI mirror (default $PIP_INDEX_URL)")
	f.StringVar(&flags.downloadTo, "download-only", "", "only put the wheels into this `folder`, for --from")
	f.BoolVar(&flags.printURLs, "print-urls", false,
		"only print the wheels' addresses, to download them by other means")
	cmd.MarkFlagsMutuallyExclusive("from", "download-only", "print-urls")
	cmd.MarkFlagsMutuallyExclusive("from", "index-url", "print-urls")
	return cmd
}

func (f installFlags) run(cmd *cobra.Command, name string, locate locator) error {
	out := cmd.OutOrStdout()
	release, fits := pinnedRelease(name)
	if f.printURLs {
		for _, w := range release.Wheels {
			fmt.Fprintln(out, w.URL)
		}
		return nil
	}
	installer := cudainstall.Installer{
		Release:   release,
		Source:    cudainstall.Index{URL: cmp.Or(f.index, os.Getenv("PIP_INDEX_URL")), Client: http.DefaultClient},
		FreeBytes: datadir.FreeBytes,
		Progress:  wheelProgress(out, release),
	}
	if f.from != "" {
		installer.Source = cudainstall.Folder(f.from)
	}
	if f.downloadTo != "" {
		if err := installer.Download(cmd.Context(), f.downloadTo); err != nil {
			return err
		}
		fmt.Fprintf(out, "The wheels are in %s. Copy that folder to the node, and run there:\n", f.downloadTo)
		fmt.Fprintf(out, "  sudo assayd runtime install %s --from FOLDER\n", name)
		return nil
	}
	if !fits {
		return fmt.Errorf("there are no wheels of %s for %s on %s: name your own CUDA build in models.onnxruntime, "+
			"or your own OpenVINO in %s", release.Title(), runtime.GOOS, runtime.GOARCH, runtimes.OpenVINOEnv)
	}
	dir, version, err := locate()
	if err != nil {
		return err
	}
	if err := release.CheckRuntime(version); err != nil {
		return err
	}
	changed, err := installer.Install(cmd.Context(), dir)
	if err != nil {
		return withWriteRemedy(err, release)
	}
	folder := filepath.Join(dir, release.Folder())
	switch {
	case !changed:
		fmt.Fprintf(out, "%s is installed in %s already.\n", release.Title(), folder)
	case release.OpenVINO == "":
		fmt.Fprintf(
			out,
			"Installed CUDA in %s.\nRun `assayd devices` to see the cards, then restart the node.\n",
			folder,
		)
	default:
		fmt.Fprintf(
			out,
			"Installed OpenVINO in %s.\nRestart the node, then run `assay models optimize NAME`.\n",
			folder,
		)
	}
	if release.OpenVINO == "" {
		return nil
	}
	return withWriteRemedy(packagedService{"/"}.allowOpenVINO(out, dir), release)
}

// wheelProgress returns a callback that shows progress as each Python wheel is fetched. For CUDA, the callback prints
// NVIDIA's licence notice once. It prints the name and size of each wheel. On a terminal, it also draws a progress bar.
func wheelProgress(out io.Writer, release cudalibs.Release) func(cudalibs.Wheel) io.WriteCloser {
	first := release.OpenVINO == ""
	return func(w cudalibs.Wheel) io.WriteCloser {
		if first {
			fmt.Fprintf(out, "%s\n\n", nvidiaLicence)
			first = false
		}
		fmt.Fprintf(out, "%-20s %7s\n", w.Project(), humanize.Bytes(uint64(w.Size)))
		return progressbar.NewOptions64(w.Size, progressbar.OptionSetWriter(os.Stderr),
			progressbar.OptionSetVisibility(term.IsTerminal(int(os.Stderr.Fd()))), progressbar.OptionShowBytes(true),
			progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
	}
}

func withWriteRemedy(err error, release cudalibs.Release) error {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: run this with sudo", err)
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w: for a container, build the image with --build-arg %s=yes",
			err, strings.ToUpper(release.Name()))
	}
	return err
}

func runtimeVerifyCommand(locate locator) *cobra.Command {
	return &cobra.Command{
		Use:   "verify openvino|cuda",
		Short: "Check that a runtime is installed completely and matches this version of Assay",
		Args:  oneRuntime,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, version, err := locate()
			if err != nil {
				return err
			}
			release, _ := pinnedRelease(args[0])
			if err := release.Check(dir, version); err != nil {
				return err
			}
			folder := filepath.Join(dir, release.Folder())
			fmt.Fprintf(cmd.OutOrStdout(), "%s is installed in %s.\n", release.Title(), folder)
			return nil
		},
	}
}

func runtimeRemoveCommand(locate locator) *cobra.Command {
	return &cobra.Command{
		Use:   "remove openvino|cuda",
		Short: "Delete what `runtime install` installed",
		Args:  oneRuntime,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, _, err := locate()
			if err != nil {
				return err
			}
			release, _ := pinnedRelease(args[0])
			if err := cudainstall.Remove(dir, release); err != nil {
				return withWriteRemedy(err, release)
			}
			out := cmd.OutOrStdout()
			fmt.Fprintf(out, "%s has no %s installation now. Restart a node that uses it.\n", dir, release.Title())
			if release.OpenVINO == "" {
				return nil
			}
			return withWriteRemedy(packagedService{"/"}.forbidOpenVINO(out, dir), release)
		},
	}
}
