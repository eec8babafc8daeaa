package layout

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// voc returns a file of Pascal VOC with the box of coco for each class.
func voc(name string, classes ...string) string {
	text := "<annotation><filename>" + name + "</filename><size><width>100</width><height>50</height></size>"
	for _, class := range classes {
		text += "<object><name>" + class + "</name>" +
			"<bndbox><xmin>10</xmin><ymin>20</ymin><xmax>40</xmax><ymax>30</ymax></bndbox></object>"
	}
	return text + "</annotation>"
}

func labelMe(name, shapes string) string {
	return fmt.Sprintf(`{"imagePath": %q, "imageWidth": 100, "imageHeight": 50, "shapes": [%s]}`, name, shapes)
}

const (
	labelMeCrack = `{"label": "crack", "shape_type": "rectangle", "points": [[40, 30], [10, 20]]}`
	cvatCrack    = `<box label="crack" xtl="10" ytl="20" xbr="40" ybr="30"/>`
)

// cvat returns a file of CVAT. Each entry is a file name and a subset, followed by the image's shapes.
func cvat(entries ...string) string {
	text := "<annotations><meta><job><labels><label><name>crack</name></label></labels></job></meta>"
	for _, entry := range entries {
		words := strings.SplitN(entry+" ", " ", 3)
		text += fmt.Sprintf(`<image name=%q subset=%q width="100" height="50">%s</image>`, words[0], words[1], words[2])
	}
	return text + "</annotations>"
}

func inUTF16(text string) string {
	saved, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	return saved
}

const taught, tested = "a=good b=bad:crack+1", "a=good b=bad:crack+1 c=bad:crack+1(test)"

func TestEveryToolGivesTheSameLabels(t *testing.T) {
	flat := photos("p/a.png p/b.png")
	devkit := photos("p/JPEGImages/a.png p/JPEGImages/b.png p/JPEGImages/c.png").
		with("p/Annotations/a.xml", voc("a.png")).with("p/Annotations/b.xml", voc("b.png", "crack")).
		with("p/Annotations/c.xml", voc("c.png", "crack")).with("p/labelmap.txt", "# label:color\ncrack:1,2,3::").
		with("p/ImageSets/Main/Test.txt", "c\r\n").with("p/ImageSets/Main/Train.txt", "a\nb\n")
	named := photos("p/Train_Images/a.png p/Train_Images/b.png p/Validation_Images/b.png").
		with("p/Train_Annotations/a.xml", voc("a.png")).with("p/Train_Annotations/b.xml", voc("b.png", "crack")).
		with("p/Validation_Annotations/b.xml", voc("b.png"))
	task := photos("p/images/a.png p/images/b.png").with("p/annotations.xml", cvat("a.png default", "b x "+cvatCrack))
	project := photos("p/images/Train/a.png p/images/Train/b.png p/images/Test/b.png").
		with("p/annotations.xml", cvat("a.png Train", "b.png Train "+cvatCrack, "b.png Test"))
	darknet := photos("p/obj_train_data/b.png p/obj_Validation_data/a.png").with("p/obj_train_data/b.txt", yoloBox).
		with("p/obj_Validation_data/a.txt", "").with("p/obj.names", "crack\n").with("p/obj.data", "classes = 1").
		with("p/train.txt", "data/obj_train_data/b.png")
	checkLabels(t, []labelCase{
		{flat.with("p/a.xml", voc("a.png")).with("p/b.xml", voc("renamed.png", "crack", "crack")), "new p", taught},
		{flat.with("p/a.xml", voc("a.png")).with("p/b.xml", inUTF16(voc("b.png", "crack"))), "drop p", taught},
		{devkit, "p", tested},
		{devkit, "new p/JPEGImages", tested},
		{named, "p", taught + " b=good(test)"},
		{named, "new p/Train_Images", taught},
		{flat.with("p/a.json", labelMe("a.png", "")).with("p/b.json", labelMe("b.png", labelMeCrack)), "new p", taught},
		{flat.with("p/json/b.json", labelMe(`..\b.png`, labelMeCrack)), "new p", "-a b=bad:crack+1"},
		{task, "new p", taught},
		{task, "new p/images", taught},
		{project, "p", taught + " b=good(test)"},
		{darknet, "p", "a=good(test) b=bad:crack+1"},
		{flat.with("p/x.json", inUTF16(coco("a.png", "b.png crack"))), "new p", taught},
		{
			flat.with("p/x.json", coco("a.png", "b.png crack")).with("p/__MACOSX/a.png", photo).
				with("p/@eaDir/a.png/THUMB.png", photo).with("p/Thumbs.db", "x"), "p", taught,
		},
		{flat.with("p/c.xml", voc("c.png", "crack")), "new p", "refused: the image c.png, which is missing"},
		{flat.with("p/b.xml", voc("b.png", "crack")[:90]), "new p", "refused: p/b.xml: not a file of Pascal VOC"},
		{flat.with("p/b.xml", voc("b.png", "Ri\xdf")), "new p", "refused: p/b.xml: line 1 is in another encoding"},
		{flat.with("p/x.xml", "<annotations><track/></annotations>"), "new p", "refused: tracks of a video"},
	})
}

func TestALoneFolderIsNotGoodWhileAnUnreadFileMentionsItsImages(t *testing.T) {
	files := photos("p/photos/a.png p/photos/IMG_7.png p/photos/划.png")
	const good = "IMG_7=good a=good 划=good"
	var cases []labelCase
	for file, text := range map[string]string{
		"p/photos/via_region_data.json": `{"a.png12": {"filename": "a.png"}}`,
		"p/photos/annotations.json":     `{"a.png": {"regions": []}}`,
		"p/project-1.json":              `[{"image": "/data/upload/1/8a3f01bc-A.PNG"}]`,
		"p/escaped.json":                `[{"image": "\u5212.png"}]`,
		"p/quoted.json":                 `[{"image": "/files/?d=%E5%88%92.png"}]`,
		"p/marks/default.json":          `{"items": [{"id": "IMG_7"}]}`,
		"p/marks/a.xml":                 `<shapes/>`,
		"p/labels.csv":                  inUTF16("image;class\na.png;crack"),
		"p/ids.csv":                     "id,bad\na,1\n划,0",
		"p/photos/image_info.json":      `{"images": [{"id": 1, "file_name": "a.png"}], "categories": []}`,
	} {
		files := files.with(file, text)
		cases = append(cases, labelCase{files, "new p/photos", "refused: unknown format or place, such as " + file})
		if !strings.HasPrefix(file, "p/photos/") {
			cases = append(cases, labelCase{files, "--good=p/photos", good})
		}
	}
	checkLabels(t, append(cases,
		labelCase{files.with("p/photos/frames.csv", "file\na.png"), "new p/photos", good},
		labelCase{files.with("p/serials.csv", "file,serial\na.png,1"), "new p/photos", good},
		labelCase{files.with("p/answers.json", `{"result_id": "1", "file": "a.png"}`), "new p/photos", good},
		labelCase{files.with("p/package.json", `{"name": "a", "icon": "data.png"}`), "new p/photos", good},
		labelCase{files.with("far.json", `{"file": "a.png"}`), "new p/photos", good},
		labelCase{files.with("p/other/a.png", photo).with("p/other/x.csv", "a.png,1"), "new p/photos", good},
	))
}

func TestAnExportThatNamesADefectButHasNoBoxIsNotGood(t *testing.T) {
	files := photos("p/images/train/a.png p/images/val/b.png")
	yolo := files.with("p/labels/train/a.txt", "").with("p/labels/val/b.txt", "").with("p/data.yaml", "names: [crack]")
	const refusal = "refused: the folder p may have lost its boxes"
	checkLabels(t, []labelCase{
		{yolo, "new p", refusal},
		{yolo, "drop p", refusal},
		{files.with("p/x.json", coco("a.png", "b.png")), "new p", refusal},
		{files.with("p/annotations.xml", cvat("a.png train", "b.png val")), "new p", refusal},
		{yolo, "--good=p", "a=good b=good(test)"},
		{yolo.with("p/data.yaml", "names: [ok]"), "p", "a=good b=good(test)"},
		{yolo.with("p/labels/val/b.txt", yoloBox), "p/images/train p/images/val", "a=good b=bad:crack+1(test)"},
	})
}

func TestClassesAndSubsetsComeFromTheFileOfTheseImages(t *testing.T) {
	files := photos("p/images/one/a.png p/images/one/b.png p/images/two/c.png").with("p/labels/one/a.txt", "").
		with("p/labels/one/b.txt", yoloBox).with("p/labels/two/c.txt", yoloBox)
	const unnamed = "a=good b=bad:class_0+1 c=bad:class_0+1"
	const split = "path: /other/machine\ntrain: images/one\nval: [images/two]\nnames: {'0': crack}"
	checkLabels(t, []labelCase{
		{files.with("p/data.yaml", split), "p", tested},
		{files.with("p/data.yaml", inUTF16(split)), "p", tested},
		{files.with("p/data.yaml", split).with("p/coco.yaml", "train: x\nnames: [good]"), "p", "-coco " + tested},
		{
			files.with("p/data.yaml", "test: held.txt\nnames: [crack]").
				with("p/held.txt", "data/images/two/c.png"),
			"p",
			"-held " + tested,
		},
		{
			files.with("p/data.yaml", "train: images\nval: images\nnames: [crack]"), "p",
			taught + " c=bad:crack+1",
		},
		{files.with("data.yaml", "train: p/images/one\nval: p/images/two\nnames: [crack]"), "p", tested},
		{files.with("data.yaml", "names: [good]"), "p", unnamed},
		{files.with("classes.txt", "good"), "p", unnamed},
		{
			files.with("p/data.yaml", split).with("p/classes.txt", "good\ncrack"), "p",
			`refused: p/classes.txt calls class 0 "good", but p/data.yaml calls it "crack"`,
		},
		{files.with("p/classes.txt", "Ri\xdf"), "p", "refused: p/classes.txt: the names of the classes cannot be read"},
	})
}

func TestACrowdMakesItsImageBadButIsNoObject(t *testing.T) {
	crowd := strings.Replace(coco("a.png crack", "b.png crack"), `"bbox"`, `"iscrowd": 1, "bbox"`, 1)
	files := photos("p/a.png p/b.png").with("p/x.json", crowd)
	tagged := photos(
		"p/a.png p/b.png",
	).with("p/x.xml", cvat(`a.png x <tag label="crack"/>`, `b.png x <tag label="ok"/>`))
	checkLabels(t, []labelCase{{files, "p", "a=bad:crack b=bad:crack+1"}, {tagged, "p", "a=bad:crack b=good"}})
	set, err := Read(files.sources(t)[0], "p")
	if got := describe(t, set); err != nil || got != "-a b=good+1" || !slices.Equal(set.Classes(), []string{"crack"}) {
		t.Errorf("as parts: got %s, %v", got, err)
	}
}
