package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestSourceFlagsOpenVideoCamerasAndRejectPasswordsInURLs(t *testing.T) {
	for args, refusal := range map[string]string{
		"--rtsp rtsp://viewer@127.0.0.1:1/live":            "",
		"--uvc /dev/video-none --rate 5":                   "",
		"--rtsp rtsp://viewer:987654@127.0.0.1:1/live":     "--rtsp-password-file",
		"--rtsp rtsp://127.0.0.1:1/user=a_password=987654": "--rtsp-password-file",
		"--rtsp rtsp://127.0.0.1:1/ --uvc /dev/video-none": "name one source",
	} {
		var flags SourceFlags
		var cmd cobra.Command
		RegisterSourceFlags(&cmd, &flags)
		if err := cmd.ParseFlags(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		source, err := flags.Open(nil, nil)
		if err == nil {
			source.Close()
			if refusal != "" || !flags.Live() || flags.Camera == nil {
				t.Errorf("%s: opened, live %v; want refusal %q", args, flags.Live(), refusal)
			}
		} else if refusal == "" || !strings.Contains(err.Error(), refusal) || strings.Contains(err.Error(), "987654") {
			t.Errorf("%s: %v; want refusal %q", args, err, refusal)
		}
	}
}
