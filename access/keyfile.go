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

// fileName is the name of who has the key in a file.
const fileName = "access.admin_key_file"

// FollowKeyFile lets in who has the key that a file holds, as an admin, for as long as it stands there. It looks once a
// second, until ctx ends.
func (b *Book) FollowKeyFile(ctx context.Context, path string) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var in *entry
	var told string
	for {
		key, err := readKeyFile(path)
		in = b.replace(in, key)
		why := ""
		if err != nil {
			why = err.Error()
		}
		if why != told && why != "" {
			b.log.Warn("the admin's key file lets nobody in", "reason", why)
		}
		told = why
		select {
		case <-tick.C:
		case <-ctx.Done():
			b.replace(in, "")
			return
		}
	}
}

// replace ends the entry of an earlier key of the file, and returns that of the new one: nil where there is none.
func (b *Book) replace(old *entry, key string) *entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	if old != nil {
		if key != "" && old.SHA256 == digest(key) {
			return old
		}
		delete(b.digest, old.SHA256)
		old.end(fmt.Errorf("%w: the key is no longer in the file that %s names", inspection.ErrUnauthenticated, fileName))
	}
	if key == "" || b.digest[digest(key)] != nil {
		return nil
	}
	e := newEntry(Key{Principal: Principal{Name: fileName, Role: Admin}, SHA256: digest(key)})
	b.digest[e.SHA256] = e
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
