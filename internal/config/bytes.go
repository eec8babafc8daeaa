package config

import (
	"fmt"

	"github.com/dustin/go-humanize"
)

// Bytes is a number of bytes that reads and writes as 64MiB, 50GiB or a plain number.
type Bytes int64

// String writes whole binary units where they fit, and the plain number otherwise.
func (b Bytes) String() string {
	for _, u := range []struct {
		size Bytes
		name string
	}{{1 << 40, "TiB"}, {1 << 30, "GiB"}, {1 << 20, "MiB"}, {1 << 10, "KiB"}} {
		if b != 0 && b%u.size == 0 {
			return fmt.Sprintf("%d%s", b/u.size, u.name)
		}
	}
	return fmt.Sprint(int64(b))
}

// MarshalText implements encoding.TextMarshaler.
func (b Bytes) MarshalText() ([]byte, error) { return []byte(b.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (b *Bytes) UnmarshalText(text []byte) error {
	n, err := humanize.ParseBytes(string(text))
	if err != nil || n > 1<<62 {
		return fmt.Errorf("%q is not a size: write a number of bytes, or one with KiB, MiB or GiB", text)
	}
	*b = Bytes(n)
	return nil
}
