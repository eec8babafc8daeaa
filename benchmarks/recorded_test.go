package benchmarks

import "testing"

// TestLightPicturesAreLight holds the images of P10d to what a small camera sends: what decoding takes hangs on it.
func TestLightPicturesAreLight(t *testing.T) {
	frames, err := lightFrames()
	if err != nil {
		t.Fatal(err)
	}
	for i, f := range frames {
		if size := f.Image.Data.Len(); size < 50_000 || size > 65_000 {
			t.Errorf("image %d has %d bytes, want 50 to 65 kB", i, size)
		}
	}
}
