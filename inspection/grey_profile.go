package inspection

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// GreyProfile describes the histogram of an image, independently of the amount of light. The pixels are sorted from dark
// to bright and divided into equal groups, and each number is a group's mean grey level in per cent of the image's mean.
// Moving or turning a part hardly changes the profile, whereas most other products have another one. The zero value
// belongs to a black image, or to one whose profile was not measured.
type GreyProfile [16]float64

// GreyProfileOf returns the profile of an image that has histogram[i] pixels of the grey level i.
func GreyProfileOf(histogram *[256]int) (p GreyProfile) {
	var pixels, sum int
	for grey, count := range histogram {
		pixels += count
		sum += grey * count
	}
	if sum == 0 {
		return p
	}
	// Each pixel counts len(p) times, so that a group has exactly `pixels` of them.
	at := 0
	for grey, count := range histogram {
		for left := count * len(p); left > 0; {
			taken := min(left, pixels-at%pixels)
			p[at/pixels] += 100 * float64(grey) * float64(taken) / float64(sum)
			at += taken
			left -= taken
		}
	}
	return p
}

// ChangeFrom returns the mean difference between two profiles, in per cent of the mean grey level. It approximates the
// earth mover's distance between their histograms.
func (p GreyProfile) ChangeFrom(other GreyProfile) (change float64) {
	for i := range p {
		change += math.Abs(p[i]-other[i]) / float64(len(p))
	}
	return change
}

// MaxProfileChange is the largest possible result of GreyProfile.ChangeFrom, so this limit refuses no image.
const MaxProfileChange = 200

// ProfileLimit refuses an image of another product, by the recipe's keys grey_profile and max_profile_change.
type ProfileLimit struct {
	Profile   GreyProfile
	MaxChange float64
}

// profileLimitFor returns the median profile of some images, and a limit that accepts them with a wide margin. See
// docs/how-to/recipes.md for the rates on real images.
func profileLimitFor(images []ImageFacts) *ProfileLimit {
	const margin, leastChange, leastForFewImages, enoughImages = 2.5, 5, 10, 5
	l := &ProfileLimit{MaxChange: leastChange}
	if len(images) < enoughImages {
		l.MaxChange = leastForFewImages
	}
	for i := range l.Profile {
		var levels []float64
		for _, f := range images {
			levels = append(levels, f.Profile[i])
		}
		slices.Sort(levels)
		l.Profile[i] = math.Round(levels[len(levels)/2])
	}
	for _, f := range images {
		l.MaxChange = max(
			l.MaxChange,
			math.Ceil(margin*f.Profile.ChangeFrom(l.Profile)),
			math.Ceil(profileInMoreLight(f).ChangeFrom(l.Profile))+1,
		)
	}
	l.MaxChange = min(l.MaxChange, MaxProfileChange)
	return l
}

// profileInMoreLight estimates an image's profile in 20 % more light, which must still pass. It differs from the
// measured one if a bright background then reaches white.
func profileInMoreLight(f ImageFacts) (p GreyProfile) {
	const gain = 1.2
	mean := 0.0
	for i, level := range f.Profile {
		p[i] = min(gain*f.Mean*level/100, math.MaxUint8)
		mean += p[i] / float64(len(p))
	}
	if mean == 0 {
		return f.Profile
	}
	for i := range p {
		p[i] *= 100 / mean
	}
	return p
}

// Check returns an error if the image's profile is beyond the limit. A nil limit accepts every image.
func (l *ProfileLimit) Check(f ImageFacts) error {
	if l == nil {
		return nil
	}
	if change := f.Profile.ChangeFrom(l.Profile); !(change <= l.MaxChange) {
		return fmt.Errorf("the grey levels differ from grey_profile by %.1f, and max_profile_change is %g: "+
			"check whether this is another product", change, l.MaxChange)
	}
	return nil
}

// List returns the profile as a list in YAML.
func (l *ProfileLimit) List() string {
	var levels []string
	for _, level := range l.Profile {
		levels = append(levels, strconv.FormatFloat(level, 'f', -1, 64))
	}
	return "[" + strings.Join(levels, ", ") + "]"
}

func (l *ProfileLimit) yaml() string {
	if l == nil {
		return ""
	}
	return fmt.Sprintf("  grey_profile: %s\n%-30s # more: another product\n",
		l.List(), fmt.Sprintf("  max_profile_change: %g", l.MaxChange))
}
