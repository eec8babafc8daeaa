package inspection

import "testing"

func TestJoinDevicesNamesPairsOnlyIfTheDevicesDiffer(t *testing.T) {
	models := []ModelRef{{Name: "cover"}, {Name: "screws"}}
	for want, accelerators := range map[string][][]string{
		"":                           {nil, nil},
		"cuda:0":                     {{"cuda:0", "cuda:0"}, {"cuda:0"}},
		"screws=cuda:0":              {nil, {"cuda:0", "cuda:0"}},
		"cover=cuda:0+screws=cuda:1": {{"cuda:0"}, {"cuda:1"}},
	} {
		if got := JoinDevices(models, accelerators); got != want {
			t.Errorf("%q: got %q, want %q", accelerators, got, want)
		}
	}
}
