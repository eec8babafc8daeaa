package formats

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"

	"github.com/assay-vision/assay/inspection"
)

// Levels is a fixed mapping from deep pixel values, such as 12-bit ones, to 8 bits. Black maps to 0 and White to 255.
// The zero Levels means that no mapping is set.
//
// For height maps, the output range is 1 to 255 instead, because 0 marks a missing measurement. An image is treated as
// a height map if its values are signed or floating-point, or if the "missing" option is set (see ParseLevels). NaN and
// infinities always count as missing.
type Levels struct {
	Black, White float64

	heights    bool
	missing    float64 // the value that marks a missing height, or NaN if there is no marker
	maxMissing float64 // the largest allowed percentage of missing samples
}

// defaultMaxMissing is the default for the percentage of a height map's pixels that may lack a measurement. Such pixels
// are black, and a model might wrongly pass an image that is mostly black.
const defaultMaxMissing = 50

// ParseLevels parses text of the form BLACK:WHITE[:missing=VALUE][:max_missing=PERCENT%], such as 0:4095 for a 12-bit
// camera. The error wraps inspection.ErrInvalid.
func ParseLevels(s string) (Levels, error) {
	l := Levels{maxMissing: defaultMaxMissing}
	fields := strings.Split(s, ":")
	valid := len(fields) >= 2
	number := func(text string) float64 {
		v, err := strconv.ParseFloat(text, 64)
		valid = valid && err == nil
		return v
	}
	for i, field := range fields {
		switch key, value, _ := strings.Cut(field, "="); {
		case i == 0:
			l.Black = number(field)
		case i == 1:
			l.White = number(field)
		case key == "missing":
			l = l.forHeights(number(value))
		case key == "max_missing" && strings.HasSuffix(value, "%"):
			l.maxMissing = number(strings.TrimSuffix(value, "%"))
		default:
			valid = false
		}
	}
	if span := l.White - l.Black; valid && span > 0 && span < math.Inf(1) && l.maxMissing >= 0 && l.maxMissing <= 100 {
		return l, nil
	}
	return Levels{}, fmt.Errorf("%w: levels %q: write the sample values of black and white, %s",
		inspection.ErrInvalid, s, levelsExamples)
}

const levelsExamples = "such as 0:4095 for a camera of 12 bits, or -2.5:8:missing=-9999:max_missing=20% for heights"

// forHeights returns l adapted to a height map, in which the value `missing` means "no data". If l is already set up
// for a height map, it is returned unchanged.
func (l Levels) forHeights(missing float64) Levels {
	if !l.heights {
		l.heights = true
		l.missing = missing
	}
	return l
}

// HasMissing reports whether a marker value for missing heights is set.
func (l Levels) HasMissing() bool { return l.heights }

// ErrNoLevels means that a file has more than 8 bits a sample, and that Options.Levels is not set.
var ErrNoLevels = errors.New("no levels")

// require returns an error unless the black and white levels are set. The argument describes the image's pixel type for
// the error message, for example "16 bits".
func (l Levels) require(samples string) error {
	if l.White > l.Black {
		return nil
	}
	return fmt.Errorf("%w: samples that are not plain 8 bits (%s) and %w: state which values are black and "+
		"white, %s", inspection.ErrImage, samples, ErrNoLevels, levelsExamples)
}

// table is like Table, but returns an error if no levels are set.
func (l Levels) table(samples string) (*[65536]byte, error) {
	if err := l.require(samples); err != nil {
		return nil, err
	}
	return l.Table(), nil
}

// Table returns a lookup table that converts unsigned 16-bit samples to 8 bits. It scales linearly from Black to White,
// with rounding. White must be above Black.
func (l Levels) Table() *[65536]byte {
	var t [65536]byte
	for v := range t {
		t[v] = l.grey(float64(v))
	}
	return &t
}

// grey runs for each sample of a height map, so it avoids the built-in min and max, which are slow for floats.
func (l *Levels) grey(v float64) byte {
	if l.heights && (v == l.missing || !(math.Abs(v) <= math.MaxFloat64)) {
		return 0
	}
	if v < l.Black {
		v = l.Black
	} else if v > l.White {
		v = l.White
	}
	if l.heights {
		return byte((v-l.Black)*254/(l.White-l.Black) + 1.5)
	}
	return byte((v-l.Black)*255/(l.White-l.Black) + 0.5)
}

// check returns an inspection.ErrImage if too many heights are missing. Otherwise it calls WarnIfNarrow.
func (l Levels) check(samples []byte, warn func(string)) error {
	if l.heights {
		if share := 100 * float64(bytes.Count(samples, []byte{0})) / float64(len(samples)); share > l.maxMissing {
			return fmt.Errorf("%w: %.3g %% of the heights are missing (limit: %g %%): check the sensor and the "+
				"part, or raise max_missing in the levels", inspection.ErrImage, share, l.maxMissing)
		}
	}
	l.WarnIfNarrow(samples, warn)
	return nil
}

// WarnIfNarrow calls warn if the converted image has too little contrast, meaning less than an eighth of the 8-bit
// range. An image that has turned all white or all black gets a different message, because it needs a different fix.
// WarnIfNarrow does nothing if no levels are set or warn is nil.
func (l Levels) WarnIfNarrow(samples []byte, warn func(string)) {
	if warn == nil || l.White <= l.Black {
		return
	}
	const clipped = "the levels %g:%g turn an image %s, so defects cannot show: %s"
	const raise = "raise the second level to the largest value that the sensor gives, such as 65535 for 16 bits"
	switch low, high := l.sampleRange(samples); {
	case high-low >= minSpan:
	case high == 255 && low == high:
		warn(fmt.Sprintf(clipped, l.Black, l.White, "entirely white", raise))
	case high == 255:
		warn(fmt.Sprintf(clipped, l.Black, l.White, "almost entirely white", raise))
	case high <= int(l.grey(l.Black)):
		warn(fmt.Sprintf(clipped, l.Black, l.White, "entirely black", "check the light, or lower the levels"))
	default:
		warn(fmt.Sprintf("an image uses less than an eighth of the levels %g:%g, so defects may not show: "+
			"state the range that the sensor gives, such as 0:4095 for 12 bits", l.Black, l.White))
	}
}

// minSpan is the smallest acceptable difference between an image's darkest and brightest value. Less contrast causes a
// warning.
const minSpan = 256 / 8

// sampleRange estimates the darkest and brightest values in samples. It returns early once high-low reaches minSpan, so
// the true range may be wider.
func (l Levels) sampleRange(samples []byte) (low, high int) {
	const stride = 7 // Look only at every seventh sample, because this runs for every frame of a live camera.
	low = 255
	for i := 0; i < len(samples) && high-low < minSpan; i += stride {
		if v := int(samples[i]); v > 0 || !l.heights {
			low = min(low, v)
			high = max(high, v)
		}
	}
	return low, high
}

// WarnOnce wraps a logging function, such as slog.Logger.Warn, so that each distinct message is logged only once. Use
// the result as Options.Warn.
func WarnOnce(warn func(message string, args ...any)) func(string) {
	// Limit the number of distinct messages. A frames.csv can set different levels for every image, and each would
	// cause a new message.
	const maxMessages = 16
	var mu sync.Mutex
	seen := map[string]bool{}
	return func(message string) {
		mu.Lock()
		isNew := !seen[message] && len(seen) < maxMessages
		if isNew {
			seen[message] = true
		}
		mu.Unlock()
		if isNew {
			warn(message)
		}
	}
}
