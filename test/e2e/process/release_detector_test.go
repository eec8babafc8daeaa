package process_test

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"path/filepath"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

const trayWidth, trayHeight, tabletSide = 256, 128, 36

// tray draws `count` bright tablets on a dark tray, and returns their boxes as YOLO's labels. Each n gives other places.
func tray(n, count int) (im *image.Gray, labels string) {
	im = image.NewGray(image.Rect(0, 0, trayWidth, trayHeight))
	draw.Draw(im, im.Rect, image.NewUniform(color.Gray{Y: uint8(40 + n)}), image.Point{}, draw.Src)
	for i := range count {
		at := image.Pt(10+60*i+3*(n%4), 12+(17*n+29*i)%64)
		tablet := image.Rect(0, 0, tabletSide, tabletSide).Add(at)
		draw.Draw(im, tablet, image.NewUniform(color.Gray{Y: 200}), image.Point{}, draw.Src)
		labels += fmt.Sprintln(0, float64(at.X+tabletSide/2)/trayWidth, float64(at.Y+tabletSide/2)/trayHeight,
			float64(tabletSide)/trayWidth, float64(tabletSide)/trayHeight)
	}
	return im, labels
}

// hasDetector is true only for the fixture with PostgreSQL. A detector needs the real backbone of 3.5 MB, which the
// fixture with SQLite would contain twice, because it also has a backup.
func (f fixture) hasDetector() bool { return f.Config.Record.URL != "" }

// setUpDetector adds the product "tray", whose taught detector expects three tablets.
func (f fixture) setUpDetector() {
	dir := f.t.TempDir()
	testutil.WriteFile(f.t, filepath.Join(dir, "classes.txt"), "tablet\n")
	for n := range 4 {
		im, labels := tray(n, 3)
		testutil.WriteFile(f.t, filepath.Join(dir, "images", fmt.Sprint(n, ".png")), f.encodePNG(im))
		testutil.WriteFile(f.t, filepath.Join(dir, "labels", fmt.Sprint(n, ".txt")), labels)
	}
	f.asEve("teach", "--detect", "--name", "tray", "--cycle-time", "10m", "--release", dir)
	f.asEve("job", "--line", "line-1", "--station", "tray", "--recipe", "tray", "--lot", "LOT-1")
}

// countTablets inspects trays with two, three and four tablets. Their serials start with prefix.
func (f fixture) countTablets(prefix string) {
	cam := f.camera("tray")
	for count, want := range map[int]inspection.Verdict{2: inspection.Fail, 3: inspection.Pass, 4: inspection.Fail} {
		im, _ := tray(5, count)
		file := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, f.encodePNG(im))}
		o := f.Judge(cam, inspection.Frame{Serial: fmt.Sprint(prefix, "TRAY-", count), Image: file})
		regions := fmt.Sprint(o.Answer.Judgement.Regions)
		if o.Verdict != want || !strings.Contains(regions, fmt.Sprintf("objects_tablet %d ", count)) {
			f.t.Errorf("%d tablets: got %v (%s) with %s, want %v", count, o.Verdict, o.Reason, regions, want)
		}
	}
	testutil.CloseCamera(f.t, cam)
}
