package dotgrid

import (
	"errors"
	"fmt"
	"image"
	"math"
	"math/cmplx"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

const (
	minDots = 100
	// minCorners is the fewest inner corners that a chessboard may have. It allows the common 8 x 6 and 9 x 6 boards.
	minCorners = 40
)

// findTarget finds the calibration target in an image, and returns its points with their grid positions. The target
// must be a grid of round dots or a chessboard. Other regular patterns are an error, because they would give a
// plausible calibration with the wrong scale.
func findTarget(im *image.Gray) (grid []mark, isChessboard bool, err error) {
	var dots []mark
	others := 0
	for _, bright := range [...]bool{false, true} {
		blobs := candidates{findDots(im, bright), haveOneSize}.largestGrid()
		if !areRound(blobs) {
			others = max(others, len(blobs))
		} else if len(blobs) > len(dots) {
			dots = blobs
		}
	}
	// The gaps between large dots can look like chessboard corners, about two per dot. So require far more corners than
	// dots before deciding that this is a chessboard.
	corners := findChessboard(vision.FromGray(im))
	switch {
	case len(corners) >= max(minCorners, 4*len(dots)):
		return corners, true, nil
	case len(dots) >= minDots:
		return dots, false, nil
	case others >= minDots:
		return nil, false, errors.New("the target has neither round dots nor the corners of a chessboard: " +
			"use one of these two targets, in focus and not overexposed")
	}
	return nil, false, fmt.Errorf("a grid of only %d dots or %d chessboard corners was found: show at least %d dots, "+
		"each 5 px wide or more, or %d corners between squares of 10 px or more",
		len(dots), len(corners), minDots, minCorners)
}

func haveOneSize(a, b mark) bool { return 2*max(a.area, b.area) <= 3*min(a.area, b.area) }

// meanDot returns a dot with the mean size and shape of a grid's dots.
func meanDot(grid []mark) (mean mark) {
	n := complex(float64(len(grid)), 0)
	for _, m := range grid {
		mean.area += m.area
		mean.oval += m.oval / stretch(n)
		mean.squareness += m.squareness / n
	}
	mean.area /= max(len(grid), 1)
	return mean
}

// areRound reports whether the marks are round dots, rather than the squares of a chessboard or line grid. A blurred
// square can pass for a dot. So the limit is stricter for marks that fill much of their grid cell, as squares do.
func areRound(grid []mark) bool {
	const crowded = 0.25 // A mark that covers more than this fraction of its grid cell is likely to be a square.
	dot := meanDot(grid)
	limit := 0.2
	if _, cell := cellOf(grid); float64(dot.area) > crowded*cell {
		limit = 0.07
	}
	return cmplx.Abs(dot.squareness) < limit
}

// checkSquare returns an error unless the dots are printed in a square grid. A tilted camera or non-square pixels can
// make a square grid look stretched, but then the dots look stretched too. So the grid is refused only if its cells are
// more distorted than its dots.
func checkSquare(grid []mark) error {
	const (
		maxStretch = 0.015
		smearPx    = 1 // how much blur or motion may lengthen a dot
	)
	dot := meanDot(grid)
	cell, _ := cellOf(grid)
	smear := min(dot.oval.beyond(0), smearPx/math.Sqrt(float64(dot.area)))
	// If the grid's cells look square, assume that oval dots are caused by blur, and tolerate them.
	if cell.beyond(0) < maxStretch {
		smear = dot.oval.beyond(0)
	}
	if off := cell.beyond(dot.oval); !(off <= maxStretch+smear) {
		return fmt.Errorf("the grid is staggered or has two pitches, because its cells are %.0f %% out of square: "+
			"use a square grid of round dots, or a chessboard", 100*off)
	}
	if mayBeStaggered(grid) {
		return errors.New("the grid is staggered or lies diagonally, so its pitch is ambiguous: " +
			"use a square grid, and lay its rows along the sides of the image")
	}
	return nil
}

// mayBeStaggered reports whether the dots may form OpenCV's asymmetric circle grid. Such a target would give a wrong
// scale, because its stated spacing is not the distance between neighbouring dots.
//
// It is a square grid turned by 45 degrees, so the test looks for rows that run diagonally to the target's outline. If
// the outline is out of view, the image's axes are used instead.
func mayBeStaggered(grid []mark) bool {
	const (
		full    = 0.9 // A grid counts as rectangular if its points fill this fraction of their bounding rectangle.
		maxTurn = 32 * math.Pi / 180
	)
	filled := func(turn complex128) float64 {
		var places inspection.Area
		for _, m := range grid {
			places.Polygon = append(places.Polygon, pointOf(m.place*turn))
		}
		box := places.Bounds()
		return float64(len(grid)) * real(turn*cmplx.Conj(turn)) / ((box.W() + 1) * (box.H() + 1))
	}
	_, pitch := similarity(grid)
	isTurned := math.Abs(math.Remainder(cmplx.Phase(pitch), math.Pi/2)) > maxTurn
	return filled(1) < full && (filled(1+1i) >= full || isTurned)
}
