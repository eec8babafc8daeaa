package api

import (
	"mime/multipart"
	"testing"
)

func FuzzProductForm(f *testing.F) {
	for _, box := range []string{"1,2,3,4", "3,2,1,4", "-1,2,3,4", "NaN,2,3,4", "1,2,3,4,5"} {
		f.Add("ignore", box)
	}
	f.Add("result", "../x")
	f.Fuzz(func(t *testing.T, key, value string) {
		form, err := readProductForm(&multipart.Form{Value: map[string][]string{key: {value}}}, 1)
		for _, b := range form.Ignore {
			if err == nil && !(b.X1 >= 0 && b.Y1 >= 0 && b.W() > 0 && b.H() > 0) {
				t.Errorf("%q gave the box %v", value, b)
			}
		}
	})
}
