package recipe

import (
	"errors"
	"reflect"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestRevisionRoundTrip(t *testing.T) {
	dir := t.TempDir()
	text := named("ay", "reference: {folder: ./t}")
	put(t, dir, "t/top.JPG", jpeg)
	plain, _, err := Load(put(t, dir, "a.yaml", text))
	if err != nil {
		t.Fatal(err)
	}
	r, data, err := Load(put(t, dir, "a.yaml", "\ufeff# based on revision 7\r\n# based on revision 2\n"+text))
	if err != nil || r.Digest != plain.Digest {
		t.Fatalf("got %+v, %v; want the digest of the text without its base", r, err)
	}
	c := Change(r, data)
	if c.Base != 7 || string(c.Body) != text || len(c.Attachments) != 1 || c.Attachments[0].Path != "t/top.JPG" {
		t.Fatalf("got %+v, want base 7, the bare text, and the template's own name", c)
	}
	rev := inspection.ConfigRevision{
		Name:        c.Name,
		Number:      8,
		Digest:      c.Digest,
		Body:        c.Body,
		Attachments: c.Attachments,
	}
	got, err := FromRevision(rev)
	top := r.Reference.Templates["top"]
	top.Path = "t/top.JPG"
	r.Reference.Templates["top"] = top
	if r.Revision = 8; err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, r)
	}
	rev.Body = []byte(text + "max_defects: 3\n")
	if _, err := FromRevision(rev); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("a text that is not its digest's: got %v, want ErrInvalid", err)
	}
}

func TestTemplatesStayInsideTheDirectory(t *testing.T) {
	top := []inspection.Template{{Key: "top", Format: inspection.FormatPNG, Data: []byte(png)}}
	for _, folder := range []string{"../t", "/t"} {
		text := named("ay", "reference: {folder: "+folder+"}")
		if _, err := Parse("", []byte(text), top); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("folder %s: got %v, want ErrInvalid", folder, err)
		}
	}
	for _, file := range []string{"../top.png", `a\top.png`, ".top.png", "top.txt", ""} {
		if _, err := NewTemplate(file); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("file %q: got %v, want ErrInvalid", file, err)
		}
	}
}
