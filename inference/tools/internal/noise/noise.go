// Package noise detects frames that show only noise, for example from a broken sensor or cable. Tools that average or
// count pixels need this check, because noise has the same mean as a grey part.
package noise

import (
	"math"
	"math/rand/v2"

	"github.com/assay-vision/assay/inspection"
)

// Refusal is what a tool reports when a frame shows only noise.
var Refusal = inspection.Problemf("ONLY_NOISE", "the frame shows only noise: check the camera, its gain and its cable")

const (
	samples = 1024
	// minDeviation is the standard deviation, in grey levels, below which a frame never counts as pure noise. Ordinary
	// sensor noise is far weaker.
	minDeviation = 20
	// maxCorrelation separates noise from real images: a frame is not noise if its neighbouring pixels are more
	// strongly correlated than this. The value is six standard errors, 6/sqrt(samples).
	maxCorrelation = 0.19
)

// Fills reports whether a frame is filled with noise, meaning that its pixels vary widely and are uncorrelated with
// their neighbours. In a real scene, neighbouring pixels are correlated even on a fine texture.
//
// It tests a fixed sample of the green channel. If that looks like noise, it also scans the whole frame to make sure
// that there is no small object.
func Fills(frame inspection.Pixels) bool {
	if frame.Width < 2 || frame.Height < 2 {
		return false
	}
	// Almost every frame is far from noise, which a small sample already shows.
	const firstSamples, obviousCorrelation = 128, 0.8
	if _, _, correlation := sample(frame, firstSamples); correlation > obviousCorrelation {
		return false
	}
	mean, variance, correlation := sample(frame, samples)
	return variance >= minDeviation*minDeviation && correlation <= maxCorrelation &&
		!hasObject(frame, mean, math.Sqrt(variance))
}

// sample returns the statistics of n fixed places. The correlation is that with the right, lower or diagonal neighbour,
// whichever is strongest.
func sample(frame inspection.Pixels, n float64) (mean, variance, correlation float64) {
	green := func(x, y int) float64 {
		_, g, _ := frame.RGB(x, y)
		return float64(g)
	}
	var meanSquare float64
	// semivariances measures how much pixels differ from their right, lower and diagonal neighbours.
	var semivariances [3]float64
	places := rand.New(rand.NewPCG(1, 1))
	for range int(n) {
		x := places.IntN(frame.Width - 1)
		y := places.IntN(frame.Height - 1)
		v := green(x, y)
		for i, neighbour := range [...]float64{green(x+1, y), green(x, y+1), green(x+1, y+1)} {
			semivariances[i] += (v - neighbour) * (v - neighbour) / (2 * n)
			mean += (v + neighbour) / (6 * n)
			meanSquare += (v*v + neighbour*neighbour) / (6 * n)
		}
	}
	variance = meanSquare - mean*mean
	for _, semivariance := range semivariances {
		correlation = max(correlation, math.Abs(1-semivariance/variance))
	}
	return mean, variance, correlation
}

// hasObject reports whether the frame shows anything but noise. It looks for a block of 8 x 8 pixels whose average
// differs from mean by more than deviation, the pixels' standard deviation. Averaging 64 pixels reduces noise
// eightfold, so noise alone practically never causes such a difference.
func hasObject(frame inspection.Pixels, mean, deviation float64) bool {
	const side = 8
	for y := 0; y+side <= frame.Height; y += side {
		for x := 0; x+side <= frame.Width; x += side {
			sum := 0
			for i := range side * side {
				_, green, _ := frame.RGB(x+i%side, y+i/side)
				sum += int(green)
			}
			if math.Abs(float64(sum)/(side*side)-mean) > deviation {
				return true
			}
		}
	}
	return false
}
