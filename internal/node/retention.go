package node

import "github.com/assay-vision/assay/internal/store/bucket"

// RetentionConfig configures result retention.
type RetentionConfig struct {
	Days int `koanf:"days" doc:"Days to keep results, parts and their images in the database of record.url. The shortest setting of all nodes applies. 0: for ever."`
}

func (c ImagesConfig) bucket() bucket.Config {
	return bucket.Config{URL: c.Bucket, CredentialsFile: c.BucketCredentialsFile}
}

func (c Config) validateRetention(p *problems) {
	p.require(c.Retention.Days >= 0, "retention.days", "is negative: give a number of days, or 0 for ever")
	p.require(
		c.Retention.Days <= 0 || c.Record.URL != "",
		"retention.days",
		"drops partitions, which SQLite does not have: set record.url, or remove it",
	)
	p.require(
		(c.Images.Bucket == "") == (c.Images.BucketCredentialsFile == ""),
		"images.bucket",
		"and bucket_credentials_file need each other: set both, or neither",
	)
	if c.Images.Bucket != "" {
		err := c.Images.bucket().Validate()
		p.require(err == nil, "images.bucket", "%v", err)
	}
}
