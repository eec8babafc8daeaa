package node

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/bucket"
)

// bucketConfig returns the settings of the bucket, which a restored node may use only after its takeover.
func (n *Node) bucketConfig() bucket.Config {
	c := n.cfg.Images.BucketConfig()
	c.Takeover = n.takeover.Confirmed()
	return c
}

// pinnedFiles returns the paths of the external files that the settings and recipes refer to. A backup must include
// these files.
func (n *Node) pinnedFiles() []string {
	files := n.settings.Current().Delivery.SecretFiles()
	for _, status := range n.catalog.Recipes() {
		for _, tool := range status.Recipe.Tools {
			if user, ok := tool.Checker.(inspection.FileUser); ok {
				files = append(files, user.Files()...)
			}
		}
	}
	return files
}
