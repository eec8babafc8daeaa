package cli_test

import (
	"os"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

func TestMain(m *testing.M) { os.Exit(testutil.WithSharedNodes(m).Run()) }
