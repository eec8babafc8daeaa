package cli

import (
	"fmt"

	"github.com/assay-vision/assay/internal/cli/usage"
)

// CheckPosition refuses --page-token with --watch and --cursor without it. Either would be ignored.
func CheckPosition(watch bool, pageToken, cursor string) error {
	if watch && pageToken != "" || !watch && cursor != "" {
		return fmt.Errorf("%w: --page-token continues a list, and --cursor resumes --watch", usage.Err)
	}
	return nil
}
