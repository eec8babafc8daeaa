package access

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// minFileKey is the shortest key that a file may hold, in bytes. It is what 128 random bits take in base64.
const minFileKey = 22

// keyFilePrincipal is the principal name of the admin key file.
const keyFilePrincipal = "access.admin_key_file"

// FollowKeyFile accepts the key in a file as an admin key for as long as the file contains it. It polls once a second
// until ctx ends.
func (b *Registry) FollowKeyFile(ctx context.Context, path string) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var in *keyEntry
	var lastLogged string
	for {
		key, err := readKeyFile(path)
		in = b.replaceFileKey(in, key)
		why := ""
		if err != nil {
			why = err.Error()
		}
		if why != lastLogged && why != "" {
			b.log.Warn("the admin key file has no usable key", "reason", why)
		}
		lastLogged = why
		select {
		case <-tick.C:
		case <-ctx.Done():
			b.replaceFileKey(in, "")
			return
		}
	}
}

// replaceFileKey invalidates the file's previous key and returns the entry of the new one, or nil.
func (b *Registry) replaceFileKey(old *keyEntry, key string) *keyEntry {
	b.mu.Lock()
	defer b.mu.Unlock()
	if old != nil {
		if key != "" && old.SHA256 == digest(key) {
			return old
		}
		delete(b.byDigest, old.SHA256)
		old.cancel(
			fmt.Errorf(
				"%w: the key is no longer in the file that %s names",
				inspection.ErrUnauthenticated,
				keyFilePrincipal,
			),
		)
	}
	if key == "" || b.byDigest[digest(key)] != nil {
		return nil
	}
	e := newEntry(Key{Principal: Principal{Name: keyFilePrincipal, Role: Admin}, SHA256: digest(key)})
	b.byDigest[e.SHA256] = e
	return e
}

func readKeyFile(path string) (string, error) {
	text, err := os.ReadFile(path)
	key := strings.TrimSpace(string(inspection.PlainText(text)))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("%s does not exist: write a key into it with `openssl rand -base64 32`", path)
	case err != nil:
		return "", err
	case len(key) < minFileKey || strings.ContainsAny(key, " \t\r\n"):
		return "", fmt.Errorf("%s holds no key: write one with `openssl rand -base64 32`", path)
	}
	return key, nil
}
