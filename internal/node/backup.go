package node

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access/certs"
	"github.com/assay-vision/assay/internal/bucket"
	"github.com/assay-vision/assay/internal/node/backup"
)

// bucketConfig returns the settings of the bucket, which a restored node may use only after its takeover.
func (n *Node) bucketConfig() bucket.Config {
	c := n.cfg.Images.BucketConfig()
	c.Takeover = n.takeover.Confirmed()
	return c
}

// credentials returns the lists that an admin checks before the takeover.
func (n *Node) credentials() backup.Credentials {
	return backup.Credentials{
		Accounts: n.access.Accounts,
		Keys:     n.access.Keys,
		Certificates: func() []certs.IssuedCertificate {
			if n.certs == nil {
				return nil
			}
			return n.certs.ListIssued()
		},
	}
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
