// Package hardwaretest builds fake machines, and helps tests that load drivers.
package hardwaretest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/inference/hardware"
)

// FakeHost returns a fake machine that has the given files, as a map from path to content. A file with the content
// "denied" cannot be opened.
func FakeHost(t *testing.T, files map[string]string) hardware.Host {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text+"\n"), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	return hardware.Host{
		Root: root,
		TryOpen: func(path string) error {
			if text, _ := os.ReadFile(path); string(text) == "denied\n" {
				return fs.ErrPermission
			}
			return nil
		},
	}
}

// PCIDevice returns the files of a machine that has one device on its PCI bus.
func PCIDevice(class, vendor string) map[string]string {
	return map[string]string{"sys/bus/pci/devices/1/class": class, "sys/bus/pci/devices/1/vendor": vendor}
}
