package eval

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/teach/layout"
)

// folder creates a temporary directory with the given files, all empty. Their content does not matter, because a data
// set's layout is detected from the file names.
func folder(t *testing.T, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, f := range files {
		f = filepath.Join(dir, f)
		if err := os.MkdirAll(filepath.Dir(f), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(f, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestReadDetectsTheLayout(t *testing.T) {
	for _, c := range []struct {
		name    string
		files   []string
		task    Task
		normal  string
		want    Task
		classes []string
		images  []string // images describes each expected image by its file, class and mask.
	}{
		{
			name: "a folder for each class",
			files: []string{
				"b/1.png",
				"a/1.JPG",
				"a/2.png",
				"a/notes.txt",
				".hidden/1.png",
				"empty/readme.md",
				"1.png",
			},
			want:    Classify,
			classes: []string{"a", "b"},
			images:  []string{"a/1.JPG a ", "a/2.png a ", "b/1.png b "},
		},
		{
			name:    "MVTec AD",
			files:   []string{"train/good/0.png", "test/good/0.png", "test/cut/0.png", "ground_truth/cut/0_mask.png"},
			want:    Anomaly,
			classes: []string{"cut"},
			images:  []string{"test/cut/0.png cut ground_truth/cut/0_mask.png", "test/good/0.png good "},
		},
		{
			name:    "masks beside images",
			files:   []string{"MT_Break/1.jpg", "MT_Break/1.png", "MT_Free/1.jpg", "MT_Free/1.png"},
			want:    Anomaly,
			classes: []string{"MT_Break"},
			images:  []string{"MT_Break/1.jpg MT_Break MT_Break/1.png", "MT_Free/1.jpg MT_Free "},
		},
		{
			name:    "named masks, named normal kind",
			files:   []string{"dent/1.png", "dent/1_mask.png", "fine/1.png"},
			normal:  "fine",
			want:    Anomaly,
			classes: []string{"dent"},
			images:  []string{"dent/1.png dent dent/1_mask.png", "fine/1.png fine "},
		},
		{
			name: "JPEG masks, and other words for them",
			files: []string{
				"dent/1.jpg",
				"dent/1_mask.jpg",
				"dent/2.png",
				"dent/2_GT.png",
				"dent/3.jpg",
				"dent/3_label.png",
				"good/1.jpg",
			},
			want:    Anomaly,
			classes: []string{"dent"},
			images: []string{
				"dent/1.jpg dent dent/1_mask.jpg",
				"dent/2.png dent dent/2_GT.png",
				"dent/3.jpg dent dent/3_label.png",
				"good/1.jpg good ",
			},
		},
		{
			name: "masks named as their images, in a folder of their own",
			files: []string{
				"test/good/0.png",
				"test/cut/0.png",
				"test/cut/1.png",
				"ground_truth/cut/0.png",
				"ground_truth/cut/1_mask.jpg",
			},
			want:    Anomaly,
			classes: []string{"cut"},
			images: []string{
				"test/cut/0.png cut ground_truth/cut/0.png",
				"test/cut/1.png cut ground_truth/cut/1_mask.jpg",
				"test/good/0.png good ",
			},
		},
		{
			name:    "what vision PCs write",
			files:   []string{"dent/1.bmp", "dent/1_label.bmp", "dent/2.tif", "dent/2.png", "good/1.pgm"},
			want:    Anomaly,
			classes: []string{"dent"},
			images:  []string{"dent/1.bmp dent dent/1_label.bmp", "dent/2.tif dent dent/2.png", "good/1.pgm good "},
		},
		{
			name:    "the names that teaching knows",
			files:   []string{"train/OK/0.png", "valid/dent/1.png", "valid/OK/1.png", "valid/@eaDir/1.png"},
			want:    Anomaly,
			classes: []string{"dent"},
			images:  []string{"valid/OK/1.png OK ", "valid/dent/1.png dent "},
		},
		{
			name:    "no masks",
			files:   []string{"dent/1.png", "good/1.png"},
			want:    Anomaly,
			classes: []string{"dent"},
			images:  []string{"dent/1.png dent ", "good/1.png good "},
		},
		{
			name:    "good is a class where the task says so",
			files:   []string{"dent/1.png", "good/1.png"},
			task:    Classify,
			want:    Classify,
			classes: []string{"dent", "good"},
			images:  []string{"dent/1.png dent ", "good/1.png good "},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			set, err := Read(layout.Disk{}, folder(t, c.files...), c.task, c.normal)
			if err != nil {
				t.Fatal(err)
			}
			var images []string
			for _, im := range set.Images {
				images = append(images, im.File+" "+im.Class+" "+strings.Join(im.Masks, " "))
			}
			if set.Task != c.want || !slices.Equal(set.Classes, c.classes) || !slices.Equal(images, c.images) {
				t.Errorf("got %s %q %q, want %s %q %q", set.Task, set.Classes, images, c.want, c.classes, c.images)
			}
		})
	}
}

func TestReadAccountsForEveryImage(t *testing.T) {
	for _, c := range []struct {
		name    string
		images  []string // Each element of images names an image file, followed by that image's mask files.
		class   string   // class is the name of the data set's only defect class.
		skipped []string
	}{
		{
			name:    "subfolders",
			images:  []string{"crack/0.png", "crack/fine/0.png", "good/monday/0.png"},
			class:   "crack",
			skipped: []string{"crack/.old/0.png", "loose.png"},
		},
		{name: "Anomalib, flat", images: []string{"crack/0.png mask/0.png", "good/0.png"}, class: "crack"},
		{name: "Anomalib, by class", images: []string{"crack/0.jpg mask/crack/0.png", "good/0.png"}, class: "crack"},
		{name: "masks in the class", images: []string{"a/images/0.png a/masks/0.png", "good/0.png"}, class: "a"},
		{
			name: "MVTec LOCO",
			images: []string{
				"test/good/000.png",
				"test/logical/000.png ground_truth/logical/000/000.png ground_truth/logical/000/001.png",
				"test/logical/001.png ground_truth/logical/001/000.png",
			},
			class:   "logical",
			skipped: []string{"train/good/000.png", "validation/good/000.png", "ground_truth/removed/000/000.png"},
		},
		{
			name: "MVTec AD 2",
			images: []string{
				"test_public/bad/000_regular.png test_public/ground_truth/bad/000_regular_mask.png",
				"test_public/good/000_regular.png",
			},
			class:   "bad",
			skipped: []string{"test_private/000_regular.png", "train/good/000_regular.png"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := append(strings.Fields(strings.Join(c.images, " ")), c.skipped...)
			set, err := Read(layout.Disk{}, folder(t, all...), "", "")
			if err != nil || !slices.Equal(set.Classes, []string{c.class}) {
				t.Fatalf("got the classes %q, %v; want %s", set.Classes, err, c.class)
			}
			var images, skipped []string
			for _, im := range set.Images {
				images = append(images, strings.Join(append([]string{im.File}, im.Masks...), " "))
			}
			for _, s := range set.Skipped {
				skipped = append(skipped, s.Name)
			}
			if !slices.Equal(images, c.images) || !slices.Equal(skipped, c.skipped) {
				t.Errorf("got %q and skipped %q, want %q and %q", images, skipped, c.images, c.skipped)
			}
		})
	}
}

func TestReadRejectsInvalidSets(t *testing.T) {
	for _, c := range []struct {
		files  []string
		task   Task
		normal string
		want   string
	}{
		{[]string{"readme.md"}, "", "", "no folder with images"},
		{[]string{"a/1.png"}, "", "", "one class"},
		{[]string{"good/1.png"}, "", "", "normal kind good alone"},
		{[]string{"a/1.png", "b/1.png"}, Anomaly, "", "normal kind: name it"},
		{[]string{"a/1.png", "b/1.png"}, Anomaly, "c", "no folder c"},
		{[]string{"good/1.png", "MT_Free/1.png", "a/1.png"}, Anomaly, "", "say which"},
		{[]string{"good/1.png", "a/1.jpg", "a/1.png", "a/2.jpg"}, "", "", "a/2.jpg has no mask"},
		{[]string{"good/1.png", "a/1.png", "train/good/1.png"}, "", "", "class train or good"},
		{[]string{"good/1.png", "a/1.png", "b/1.png", "mask/1.png"}, "", "", "fits both a/1.png and b/1.png"},
		{[]string{"a/1.png"}, Detect, "", "COCO file"},
		{
			[]string{"test/good/0.png", "test/cut/0.png", "ground_truth/cut/0.png", "ground_truth/cut/7_mask.png"},
			"",
			"",
			"7_mask.png has no image",
		},
	} {
		_, err := Read(layout.Disk{}, folder(t, c.files...), c.task, c.normal)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: error %v, want one that says %q", c.files, err, c.want)
		}
	}
	dir := folder(t, "a.json")
	_, err := Read(layout.Disk{}, filepath.Join(dir, "a.json"), Classify, "")
	if err == nil || !strings.Contains(err.Error(), "name a folder") {
		t.Errorf("a file for classes: %v", err)
	}
	if _, err := Read(layout.Disk{}, filepath.Join(dir, "none"), "", ""); err == nil {
		t.Error("a set that is not there: no error")
	}
}
