package train

import "testing"

func TestManyImagesGetFewerTurnedCopies(t *testing.T) {
	for _, c := range [][3]int{{0, 20, 1}, {8, 20, 8}, {8, 21, 4}, {4, 60, 2}, {6, 50, 3}, {5, 40, 1}, {8, 1000, 1}} {
		if got := turnsFor(c[0], c[1]); got != c[2] {
			t.Errorf("%d turns of %d images: got %d, want %d", c[0], c[1], got, c[2])
		}
	}
}
