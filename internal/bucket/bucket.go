// Package bucket stores files in an S3-compatible bucket and verifies their checksums. The store uses it for images,
// but the package does not depend on the store's types or tables.
package bucket

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"os"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/assay-vision/assay/inspection"
)

// ErrChecksum is returned when data does not match its expected SHA-256.
var ErrChecksum = errors.New("the SHA-256 differs from the recorded one")

// ErrTakeoverPending is returned by Get until Config.Takeover is closed.
var ErrTakeoverPending = errors.New("a restored node does not read the bucket until an admin confirms the takeover")

// Config specifies the location of a bucket and its credentials.
type Config struct {
	URL             string // https://host[:port]/bucket[/prefix][?region=NAME]
	CredentialsFile string // the access key and the secret key, one per line
	// Takeover, if not nil, is closed when a restored node may use the bucket. Until then the client sends no request:
	// Put and Remove wait, and Get fails.
	Takeover <-chan struct{}
}

// Validate checks the URL without connecting. The error never contains a secret.
func (c Config) Validate() error {
	_, _, err := c.parse()
	return err
}

func (c Config) parse() (*url.URL, *Bucket, error) {
	u, err := url.Parse(c.URL)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, nil, errors.New("is not an HTTP URL: write it like https://s3.plant/bucket/prefix")
	}
	if u.User != nil {
		return nil, nil, errors.New("contains credentials: move them to images.bucket_credentials_file")
	}
	if ip, _ := netip.ParseAddr(u.Hostname()); u.Scheme == "http" && u.Hostname() != "localhost" && !ip.IsLoopback() {
		return nil, nil, errors.New("would send images over the network unencrypted: use https")
	}
	b := Bucket{takeover: c.Takeover}
	b.name, b.prefix, _ = strings.Cut(strings.Trim(u.Path, "/"), "/")
	if err := s3utils.CheckValidBucketName(b.name); err != nil {
		return nil, nil, fmt.Errorf("names no bucket (%w): write it like https://s3.plant/bucket/prefix", err)
	}
	return u, &b, nil
}

// Bucket is a client of one bucket. It retries nothing, and is safe for concurrent use.
type Bucket struct {
	client       *minio.Client
	name, prefix string
	closeIdle    func()
	takeover     <-chan struct{}
}

// Open reads the credentials and returns a client. It does not connect, so that a node can start even while the bucket
// is unavailable.
func Open(c Config) (*Bucket, error) {
	u, b, err := c.parse()
	if err != nil {
		return nil, fmt.Errorf("images.bucket %w", err)
	}
	file, err := os.ReadFile(c.CredentialsFile)
	if err != nil {
		return nil, fmt.Errorf("read images.bucket_credentials_file: %w", err)
	}
	keys := strings.Fields(string(inspection.PlainText(file)))
	if len(keys) != 2 {
		return nil, fmt.Errorf("%s does not contain two keys: write the access key and the secret key, one per line",
			c.CredentialsFile)
	}
	transport, err := minio.DefaultTransport(u.Scheme == "https")
	if err != nil {
		return nil, err
	}
	b.closeIdle = transport.CloseIdleConnections
	b.client, err = minio.New(u.Host, &minio.Options{
		Creds:      credentials.NewStaticV4(keys[0], keys[1], ""),
		Secure:     u.Scheme == "https",
		Region:     u.Query().Get("region"),
		Transport:  transport,
		MaxRetries: 1,
	})
	return b, err
}

// Close closes idle connections.
func (b *Bucket) Close() { b.closeIdle() }

// Wait blocks until the bucket may be used; see Config.Takeover. It returns an error if ctx has ended.
func (b *Bucket) Wait(ctx context.Context) error {
	if b.takeover != nil {
		select {
		case <-b.takeover:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (b *Bucket) takeoverPending() bool {
	select {
	case <-b.takeover:
		return false
	default:
		return b.takeover != nil
	}
}

// withTimeout limits a request to ten seconds plus the time needed to transfer size bytes at 250 kB/s.
func withTimeout(ctx context.Context, size int64) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, 10*time.Second+time.Duration(size)*4*time.Microsecond)
}

func verifySHA256(data []byte, want string) error {
	if sum := sha256.Sum256(data); hex.EncodeToString(sum[:]) != want {
		return ErrChecksum
	}
	return nil
}

// Put uploads data. It returns ErrChecksum if data does not match sum, a hexadecimal SHA-256.
func (b *Bucket) Put(ctx context.Context, name string, data []byte, sum string) error {
	if err := verifySHA256(data, sum); err != nil {
		return err
	}
	if err := b.Wait(ctx); err != nil {
		return err
	}
	ctx, cancel := withTimeout(ctx, int64(len(data)))
	defer cancel()
	_, err := b.client.PutObject(ctx, b.name, path.Join(b.prefix, name), bytes.NewReader(data), int64(len(data)),
		// Multipart upload is disabled so that an aborted upload leaves no partial data in the bucket.
		minio.PutObjectOptions{SendContentMd5: true, DisableMultipart: true})
	return err
}

// Get downloads an object whose length is known to be `size` bytes. It returns ErrChecksum if the object's SHA-256
// differs from `sum`, which is hexadecimal.
func (b *Bucket) Get(ctx context.Context, name string, size int64, sum string) ([]byte, error) {
	if b.takeoverPending() {
		return nil, ErrTakeoverPending
	}
	ctx, cancel := withTimeout(ctx, size)
	defer cancel()
	core := minio.Core{Client: b.client}
	body, _, _, err := core.GetObject(ctx, b.name, path.Join(b.prefix, name), minio.GetObjectOptions{})
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	data, err := io.ReadAll(io.LimitReader(body, size+1))
	if err == nil {
		err = verifySHA256(data, sum)
	}
	if err != nil {
		return nil, err
	}
	return data, nil
}

// Remove deletes an object. It succeeds even if the object does not exist.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	if err := b.Wait(ctx); err != nil {
		return err
	}
	ctx, cancel := withTimeout(ctx, 0)
	defer cancel()
	err := b.client.RemoveObject(ctx, b.name, path.Join(b.prefix, name), minio.RemoveObjectOptions{})
	// S3 answers 204 for a missing object, but Google's compatible API answers 404.
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return err
}
