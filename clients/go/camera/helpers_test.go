package camera

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

// drain reads a source to its end: the good shots, and the errors about single ones.
func drain(t testing.TB, s Source) (shots []Shot, bad []error) {
	t.Helper()
	for {
		shot, err := s.Next(t.Context())
		switch {
		case errors.Is(err, ErrShot):
			if shot.Frame.Image.Data != nil || shot.Name == "" {
				t.Errorf(
					"a bad shot came with name %q and %d bytes, want a name and no image",
					shot.Name,
					shot.Frame.Image.Data.Len(),
				)
			}
			bad = append(bad, err)
		case errors.Is(err, io.EOF):
			return shots, bad
		case err != nil:
			t.Fatalf("after %d shots: %v", len(shots), err)
		default:
			shots = append(shots, shot)
		}
	}
}

func names(shots []Shot) []string {
	var out []string
	for _, s := range shots {
		out = append(out, s.Name)
	}
	return out
}

func wantNames(t testing.TB, shots []Shot, want ...string) {
	t.Helper()
	if got := names(shots); !slices.Equal(got, want) {
		t.Errorf("shots are %q, want %q", got, want)
	}
}

// wantError checks an error's kind and that its words name what they must.
func wantError(t testing.TB, err, kind error, words ...string) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Fatalf("error is %v, want one that wraps %v", err, kind)
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("error %q does not name %q", err, word)
		}
	}
}
