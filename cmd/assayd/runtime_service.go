package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// packagedLibraries is the folder of ONNX Runtime in the Debian package.
const packagedLibraries = "/usr/lib/assay"

// openVINODropIn lifts the one rule of the package's systemd unit that OpenVINO cannot live with.
const openVINODropIn = `# Written by "assayd runtime install openvino", and deleted by "assayd runtime remove openvino".
# OpenVINO generates its kernels at run time.
[Service]
MemoryDenyWriteExecute=no
`

// packagedService is the systemd service of the Debian package, on the file system below a root folder.
type packagedService struct{ root string }

func (s packagedService) dropIn() string {
	return filepath.Join(s.root, "etc/systemd/system/assayd.service.d/openvino.conf")
}

// allowOpenVINO lets the service generate code, if dir is the folder from which the service loads its libraries.
func (s packagedService) allowOpenVINO(out io.Writer, dir string) error {
	if dir != filepath.Join(s.root, packagedLibraries) {
		return nil
	}
	if text, err := os.ReadFile(s.dropIn()); err == nil && string(text) == openVINODropIn {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(s.dropIn()), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(s.dropIn(), []byte(openVINODropIn), 0o644); err != nil {
		return err
	}
	fmt.Fprintf(out, "OpenVINO generates code at run time, which %s now allows the service. To apply that, run:\n"+
		"  sudo systemctl daemon-reload && sudo systemctl restart assayd\n", s.dropIn())
	return nil
}

// forbidOpenVINO undoes allowOpenVINO.
func (s packagedService) forbidOpenVINO(out io.Writer, dir string) error {
	if dir != filepath.Join(s.root, packagedLibraries) {
		return nil
	}
	err := os.Remove(s.dropIn())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		fmt.Fprintf(out, "Deleted %s. Run `sudo systemctl daemon-reload` before the restart.\n", s.dropIn())
	}
	return err
}
