package layout

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// tree has the content of files by their paths. A file whose content is `photo` is an image of 100 x 50 px.
type tree map[string]string

const photo = "photo"

// photos returns a tree of images from a list of paths.
func photos(paths string) tree {
	files := tree{}
	for _, path := range strings.Fields(paths) {
		files[path] = photo
	}
	return files
}

func (files tree) with(path, content string) tree {
	files = maps.Clone(files)
	files[path] = content
	return files
}

func maskOf(width int, areas ...image.Rectangle) string {
	im := image.NewGray(image.Rect(0, 0, width, 50))
	for _, area := range areas {
		draw.Draw(im, area, image.NewUniform(color.White), image.Point{}, draw.Src)
	}
	var file bytes.Buffer
	_ = png.Encode(&file, im)
	return file.String()
}

// coco returns a COCO file. Each entry is a file name, followed by the classes of its boxes, which all have one place.
func coco(entries ...string) string {
	var images, annotations, categories []string
	for i, entry := range entries {
		words := strings.Fields(entry)
		images = append(images, fmt.Sprintf(`{"id": %d, "file_name": %q, "width": 100, "height": 50}`, i, words[0]))
		for _, class := range words[1:] {
			categories = append(categories, fmt.Sprintf(`{"id": %q, "name": %[1]q}`, class))
			annotations = append(annotations,
				fmt.Sprintf(`{"image_id": %d, "category_id": %q, "bbox": [10, 20, 30, 10]}`, i, class))
		}
	}
	return fmt.Sprintf(`{"images": [%s], "annotations": [%s], "categories": [%s]}`, strings.Join(images, ","),
		strings.Join(annotations, ","), strings.Join(append(categories, `{"id": 0, "name": "parts"}`), ","))
}

// The box of coco in the other formats.
var (
	yoloBox = "0 0.25 0.5 0.3 0.2\n"
	maskBox = maskOf(100, image.Rect(10, 20, 40, 30))
)

// sources returns the tree on the disk, where it is the working directory, and as a browser would describe it.
func (files tree) sources(t *testing.T) []Source {
	t.Helper()
	t.Chdir(t.TempDir())
	memory := Memory{Images: map[string]image.Point{}, Files: map[string][]byte{}}
	for path, content := range files {
		if content == photo {
			memory.Images["/"+path] = image.Pt(100, 50)
			content = maskOf(100)
		} else {
			memory.Files["/"+path] = []byte(content)
		}
		if err := errors.Join(
			os.MkdirAll(filepath.Dir(path), 0o700),
			os.WriteFile(path, []byte(content), 0o600),
		); err != nil {
			t.Fatal(err)
		}
	}
	return []Source{Disk{}, memory}
}

// request parses a command line. The word "new" stands for a new product, and "drop" for the page's zone of good parts.
func request(line string) (req Request) {
	for _, arg := range strings.Fields(line) {
		switch flag, path, _ := strings.Cut(arg, "="); flag {
		case "new":
			req.Assume = AssumeGoodIfAlone
		case "drop":
			req.Assume = AssumeGood
		case "drop-bad":
			req.Assume = AssumeBad
		case "--recursive":
			req.Recursive = true
		case "--good":
			req.Good = append(req.Good, path)
		case "--bad":
			req.Bad = append(req.Bad, path)
		default:
			req.Paths = append(req.Paths, arg)
		}
	}
	return req
}

// describe returns a word for each image, such as "a=bad:crack+1" for a crack with one box, and "-b" for a skipped file.
func describe(t *testing.T, s Set) string {
	t.Helper()
	var words []string
	for _, im := range s.Images {
		word := stemOf(im.Path) + map[bool]string{false: "=good", true: "=bad"}[im.Bad]
		if im.Class != "" {
			word += ":" + im.Class
		}
		if len(im.Boxes) > 0 {
			word += fmt.Sprint("+", len(im.Boxes))
		}
		if im.Reserved {
			word += "(test)"
		}
		for _, b := range im.Boxes {
			if got := fmt.Sprintf("%.2f", []float64{b.X1, b.Y1, b.X2, b.Y2}); got != "[10.00 20.00 40.00 30.00]" {
				t.Errorf("%s has the box %s", im.Name, got)
			}
		}
		words = append(words, word)
	}
	for _, file := range s.Skipped {
		words = append(words, "-"+stemOf(file.Name))
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

// A labelCase wants the result of describe, or else "refused: " with a part of the error.
type labelCase struct {
	files      tree
	args, want string
}

func checkLabels(t *testing.T, cases []labelCase) {
	t.Helper()
	for i, c := range cases {
		for _, src := range c.files.sources(t) {
			set, err := Label(src, request(c.args))
			got := describe(t, set)
			if errors.Is(err, inspection.ErrInvalid) {
				got = "refused: " + err.Error()
			}
			if reason, isRefused := strings.CutPrefix(c.want, "refused: "); isRefused && err != nil &&
				strings.Contains(got, reason) || got == c.want {
				continue
			}
			t.Errorf("case %d, %q from %T:\n got %s\nwant %s", i, c.args, src, got, c.want)
		}
	}
}

func TestFoldersAreGoodOnlyIfSomebodyHasSaidSo(t *testing.T) {
	sorted := photos("p/good/a.png p/defect/b.png p/defect/pit/c.png p/crack/d.png p/loose.png")
	const all = "a=good b=bad c=bad:pit d=bad:crack"
	castings := photos("train/ok_front/a.png train/def_front/b.png")
	anomalib := photos("p/normal/a.png p/normal_test/b.png p/abnormal/c.png")
	plain := photos("p/monday/a.png p/monday/b.png p/monday/old/c.png")
	checkLabels(t, []labelCase{
		{sorted, "p", "-loose " + all},
		{sorted, "p/good p/defect p/crack p/loose.png", "-loose " + all},
		{sorted, "p/good/a.png p/defect/b.png p/defect/pit/c.png p/crack/d.png", all},
		{sorted, "drop p", "-loose " + all},
		{sorted, "p/defect/pit", "c=bad:pit"},
		{sorted, "new p/crack", "refused: p/crack lies beside a folder of good parts"},
		{sorted, "new p/crack/d.png", "refused: p/crack lies beside a folder of good parts"},
		{sorted, "drop p/defect", "refused: says the opposite"},
		{sorted, "--good=p/defect/b.png --bad=p/good", "a=bad b=good"},
		{sorted, "--good=p/good --bad=p/good", "refused: both as good and as bad"},
		{sorted, "--bad=p", "refused: p/good lies within p, which has the opposite label"},
		{sorted, "--good=p --recursive", "refused: p/defect lies within p, which has the opposite label"},
		{sorted, "missing", "refused: cannot be read"},

		{
			castings,
			"new train/def_front train/ok_front",
			"refused: each of the folders train/def_front, train/ok_front",
		},
		{castings, "new train", "refused: each of the folders"},
		{castings, "new train --recursive", "refused: each of the folders"},
		{castings, "drop train --recursive", "refused: each of the folders"},
		{castings, "new train/def_front/b.png train/ok_front/a.png", "refused: each of the folders"},
		{castings, "new --good=train/ok_front train/def_front", "refused: the folder train/def_front"},
		{castings, "--good=train/ok_front --bad=train/def_front", "a=good b=bad"},
		{castings, "train --good=train/ok_front --bad=train/def_front", "a=good b=bad"},
		{castings, "--good=train --bad=train/def_front --recursive", "a=good b=bad"},
		{photos("p/io/a.png p/bad/b.png"), "new p", "refused: the folder p/io"},
		{photos("p/a.png p/bad/b.png"), "new p", "refused: the folder p "},
		{photos("p/good/a.png q/r/b.png"), "new p/good q/r", "refused: the folder q/r"},

		{anomalib, "new p", "refused: p/normal_test lies beside a folder of good parts"},
		{anomalib, "p --good=p/normal_test", "a=good b=good c=bad:abnormal"},
		{photos("p/ok/a.png p/OKParts2/b.png"), "p", "refused: may mean good"},
		{photos("p/ok/a.png p/defect-free/b.png"), "p", "refused: may mean good"},
		{photos("p/ok/a.png p/broken/b.png"), "p", "a=good b=bad:broken"},

		{plain, "new p/monday", "-c a=good b=good"},
		{plain, "new p/monday/a.png p/monday/b.png", "a=good b=good"},
		{plain, "p/monday", "refused: the folder p/monday has a name that says neither"},
		{plain, "p/monday/a.png", "refused: the folder p/monday has a name that says neither"},
		{plain, "new p/monday --recursive", "refused: each of the folders"},
		// The shell expands --bad monday/* so that only the first file gets the flag.
		{plain, "new --bad=p/monday/a.png p/monday/b.png", "refused: the folder p/monday"},
		{plain, "--good=p/monday --recursive", "a=good b=good c=good"},
		{plain.with("p/monday/frames.csv", "file\nold/c.png\n"), "new p/monday", "a=good b=good c=good"},
		{photos("good/monday/a.png"), "good/monday", "a=good"},
		{photos("defects/good/a.png defects/dent/b.png"), "defects", "a=good b=bad:dent"},
		{photos("test/a.png"), "new test", "a=good"},
		{photos("test/p/good/a.png"), "test/p", "a=good"},
	})
}

func TestAnnotationsGiveLabelsAndBoxes(t *testing.T) {
	flat := photos("p/a.png p/b.png p/c.png")
	roboflow := photos("p/train/a.png p/train/b.png p/valid/c.png").with("p/README.roboflow.txt", "text").
		with("p/train/_annotations.coco.json", coco("a.png", "b.png crack")).
		with("p/valid/_annotations.coco.json", coco("c.png crack"))
	standard := photos("p/train2017/a.png p/train2017/b.png p/val2017/c.png").
		with("p/annotations/instances_train2017.json", coco("a.png", "b.png crack")).
		with("p/annotations/instances_val2017.json", coco("c.png crack"))
	yolo := photos("p/images/train/a.png p/images/train/b.png p/images/val/c.png").with("p/labels/train/a.txt", "").
		with("p/labels/train/b.txt", yoloBox).with("p/labels/val/c.txt", "0 .1 .4 .4 .4 .2 .6\r\n").
		with("p/data.yaml", "names:\n  0: crack\n")
	roboflowYOLO := photos("p/train/images/a.png p/train/images/b.png p/test/images/c.png").
		with("p/train/labels/a.txt", "\n").with("p/train/labels/b.txt", yoloBox).with("p/test/labels/c.txt", yoloBox).
		with("p/data.yaml", "nc: 1\nnames: ['crack']\n")
	mvtec := photos("p/train/good/a.png p/train/crack/b.png p/test/crack/c.png").
		with("p/ground_truth/crack/b_mask.png", maskBox).with("p/ground_truth/crack/c/000.png", maskBox)
	const taught, all = "a=good b=bad:crack+1", "a=good b=bad:crack+1 c=bad:crack+1(test)"
	checkLabels(t, []labelCase{
		{roboflow, "p", all},
		{roboflow, "drop p", all},
		{roboflow, "p/train p/valid p/README.roboflow.txt", all},
		{roboflow, "new p/train/a.png p/train/b.png", taught},
		{standard, "p", all},
		{standard, "new p/train2017", taught},
		{yolo, "p", all},
		{yolo, "p/data.yaml p/images p/labels", all},
		{yolo, "new p/images/train", taught},
		{yolo.with("p/images/train/d.png", photo), "new p/images/train", "-d " + taught},
		{roboflowYOLO, "p", all},
		{roboflowYOLO, "p/train/images p/test/images", all},
		{mvtec, "p", all},
		{mvtec, "p/ground_truth p/test p/train", all},
		{mvtec, "p/train/good p/train/crack p/test/crack", all},
		{mvtec, "p/train", taught},
		{mvtec.with("p/test/crack/b.png", photo), "p/train", "a=good b=bad:crack"},
		{mvtec.with("p/test/crack/b.png", photo), "p", "a=good b=bad:crack b=bad:crack+1(test) c=bad:crack+1(test)"},

		{flat.with("p/export 7.json", coco(`C:\data\a.png`, "b.png crack")), "new p", "-c " + taught},
		{flat.with("p/x.json", coco("a.png", "b.png crack", "gone.png")), "new p", "-c -gone " + taught},
		{flat.with("p/x.json", coco("a.png")), "new p/c.png", "-c"},
		{flat.with("p/a.txt", "").with("p/b.txt", yoloBox).with("p/classes.txt", "crack\n"), "new p", "-c " + taught},
		{flat.with("p/a.txt", "exposure 12 ms"), "new p", "-a a=good b=good c=good"},
		{flat.with("p/a_mask.png", maskOf(100)).with("p/b_mask.png", maskBox), "new p", "-c a=good b=bad+1"},
		{flat.with("p/b.xml", "<annotation/>"), "new p", "refused: unknown format or place, such as p/b.xml"},
		{flat.with("p/boxes/b.txt", yoloBox), "new p", "refused: unknown format or place, such as p/boxes/b.txt"},
		{flat.with("p/b.txt", "crack 10 20 30 10"), "new p", "refused: p/b.txt, line 1"},
		{flat.with("p/_classes.csv", "filename,crack"), "new p", "refused: unknown format or place"},

		// A box of a good class marks a good object.
		{
			flat.with("p/x.json", coco("a.png good OK", "b.png good spot good", "c.png not_ok pit")), "p",
			"a=good b=bad:spot+1 c=bad+2",
		},
		{flat.with("p/x.json", coco("a.png good_disc")), "p", `refused: the class "good_disc" may mean good`},
		// A flag or a known name wins.
		{flat.with("p/x.json", coco("a.png", "b.png crack")), "drop-bad p", "-c a=bad b=bad:crack+1"},
		{flat.with("p/x.json", coco("a.png", "b.png crack")), "--bad=p", "a=bad b=bad:crack+1 c=bad"},
		{
			flat.with("p/x.json", coco("a.png", "b.png crack")),
			"--good=p",
			"refused: p/x.json marks a defect in p/b.png",
		},
		{photos("bad/a.png bad/b.png").with("bad/x.json", coco("a.png good")), "bad", "a=bad b=bad"},
		{photos("ok/a.png").with("ok/x.json", coco("a.png crack")), "ok", "refused: marks a defect in ok/a.png"},
	})
}

func TestAnnotationsThatDoNotFitAreRefused(t *testing.T) {
	files := photos("p/images/a.png").with("p/data.yaml", "names: [crack]")
	valid := coco("a.png crack")
	var cases []labelCase
	for _, c := range [][3]string{
		{"p/x.json", strings.Replace(valid, "100", "200", 1), "p/x.json says that p/images/a.png has 200 x 50 px"},
		{"p/x.json", strings.Replace(valid, "[10,", "[90,", 1), "p/x.json: the box from (90, 20) to (120, 30)"},
		{"p/x.json", strings.Replace(valid, "30, 10]", "0, 0]", 1), "p/x.json: annotations[0] (crack in a.png) has no box"},
		{"p/x.json", valid[:70], "p/x.json: not a COCO file"},
		{"p/x.json", coco("a.png", "b.png crack"), "p/x.json marks something in the image b.png, which is missing"},
		{"p/x.json", coco("x/a.png", "y/a.png crack"), "p/x.json lists p/images/a.png twice"},
		{"p/labels/a.txt", "0 25 25 30 10", "p/labels/a.txt, line 1: the coordinate 25 is not from 0 to 1"},
		{"p/labels/a.txt", "0 NaN .5 .1 .1", "the coordinate NaN"},
		{"p/labels/a.txt", "0 .9 .5 .5 .1", "p/labels/a.txt: the box from"},
		{"p/labels/a.txt", yoloBox + "1 .5 .5 .1 .1", "p/labels/a.txt, line 2: class 1 has no name"},
		{"p/labels/a.txt", "0 .5 .5", "neither a box nor a polygon"},
		{"p/labels/a.txt", "crack .5 .5 .1 .1", "is not a number"},
		{"p/labels/b.txt", yoloBox, "p/labels/b.txt marks something in the image p/images/b.*"},
		{"p/masks/a.png", maskOf(60), "mask p/masks/a.png is 60x50 px"},
		{"p/masks/b.png", maskBox, "p/masks/b.png marks something"},
	} {
		cases = append(cases, labelCase{files.with(c[0], c[1]), "new p", "refused: " + c[2]})
	}
	outdated := files.with("p/x.json", valid).with("p/labels/a.txt", "")
	checkLabels(t, append(cases, labelCase{outdated, "p", "refused: p/x.json and p/labels/a.txt disagree"}))
}

func TestReadKeepsTheBoxesOfAllClasses(t *testing.T) {
	files := photos("p/train/a.png p/train/b.png p/test/c.png").
		with("p/train/x.json", coco("a.png good nut")).with("p/test/x.json", coco("c.png"))
	for _, src := range files.sources(t) {
		set, err := Read(src, "p")
		if got := describe(t, set); err != nil || got != "-b a=good+2 c=good(test)" ||
			!slices.Equal(set.Classes(), []string{"good", "nut"}) || set.Images[1].Name != "train/a.png" {
			t.Errorf("%T: got %s, %+v and %v", src, got, set.Images, err)
		}
	}
}

func TestASpeckledMaskGivesFewBoxesThatCoverIt(t *testing.T) {
	var specks []image.Rectangle
	for i := range 200 {
		specks = append(specks, image.Rect(0, 0, 1, 1).Add(image.Pt(i%20*5, i/20*5)))
	}
	set, err := Read(photos("p/a.png").with("p/a_mask.png", maskOf(100, specks...)).sources(t)[0], "p")
	if err != nil || len(set.Images[0].Boxes) > maxBoxes {
		t.Fatalf("got %+v and %v, want at most %d boxes", set, err, maxBoxes)
	}
	for _, s := range specks {
		centre := inspection.Point{X: float64(s.Min.X) + 0.5, Y: float64(s.Min.Y) + 0.5}
		if !slices.ContainsFunc(
			set.Images[0].Boxes,
			func(b Box) bool { return inspection.BoxArea(b.Box).Contains(centre) },
		) {
			t.Errorf("no box covers %v", s)
		}
	}
}

func TestFolderNamesAreTheClassesOfAClassifier(t *testing.T) {
	files := photos("p/train/good/a.png p/train/normal_test/left/b.png p/valid/good/c.png p/train/d.png")
	for _, src := range files.sources(t) {
		for args, want := range map[string]string{
			"p":                                "-d a=good:good b=good:normal_test c=good:good(test)",
			"p/train":                          "-d a=good:good b=good:normal_test",
			"p/train/good p/train/normal_test": "a=good:good b=good:normal_test",
		} {
			set, names, err := Classes(src, strings.Fields(args))
			if got := describe(
				t,
				set,
			); got != want || err != nil ||
				!slices.Equal(names, []string{"good", "normal_test"}) {
				t.Errorf("%s: got %s, %v and %v, want %s", args, got, names, err, want)
			}
		}
	}
}
