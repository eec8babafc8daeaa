package admin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/cluster"
	"github.com/assay-vision/assay/internal/testutil/pythontest"
	"github.com/assay-vision/assay/proto"
)

func TestIntegrationSecretFilesInWindowsEncodingsAreRead(t *testing.T) {
	for name, encode := range map[string]func(line string) string{
		"CRLF":  func(line string) string { return line + "\r\n" },
		"UTF-8": func(line string) string { return "\ufeff" + line + "\r\n" },
		"UTF-16": func(line string) string {
			return "\xff\xfe" + strings.Join(strings.Split(line+"\r\n", ""), "\x00") + "\x00"
		},
	} {
		key := []byte(encode(strings.Repeat("YWFh", 8)))
		for what, parse := range map[string]func([]byte) ([][]byte, error){
			"gossip key":     cluster.ParseKeys,
			"webhook secret": proto.ParseSecrets,
		} {
			if got, err := parse(key); err != nil || string(got[0]) != strings.Repeat("a", 24) {
				t.Errorf("%s, %s: got %q, %v; want 24 times a", name, what, got, err)
			}
		}

		path := filepath.Join(t.TempDir(), "top.assay")
		if err := os.WriteFile(path, []byte(encode(`{"key": "k", "addresses": ["node:1"]}`)), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := proto.ReadCredential(path); err != nil {
			t.Errorf("%s, credential: %v", name, err)
		}
		const read = "import sys; from assay_camera._credential import Credential; Credential(sys.argv[1])"
		if out, err := pythontest.Command(t.Context(), t, "-c", read, path).CombinedOutput(); err != nil {
			t.Errorf("%s, credential in Python: %v\n%s", name, err, out)
		}
	}
}
