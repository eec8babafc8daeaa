//go:build gocv_specific_modules

package inference

import (
	"testing"
	"testing/synctest"
)

func TestDeviceThatSeesOneProductsDefectsIsTestedOnTheNextProducts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := &simulatedDevice{id: "cuda:0", each: ms}
		c := rigConfig{listed: []*simulatedDevice{gpu}, manifest: echoManifest, knownDefects: []byte{badPart}}
		r := loadedDeviceRig(t, c)
		r.wantVerdict(badPart, "FAIL on cuda:0")
		gpu.set(func() { gpu.blind = true })
		r.knownDefects.Store(&[]byte{badPart - 1})
		r.recipe = goldenRecipe()
		r.recipe.Name = "second"
		r.recipe.Digest = "second"
		r.load()
		r.wantVerdict(badPart-1, "FAIL on cpu")
		r.wantDisagreement(true)
	})
}

func TestDeviceStaysRefusedIfItsDefectIsNoLongerKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := rigConfig{listed: []*simulatedDevice{blindGPU()}, manifest: echoManifest, plans: t.TempDir()}
		c.knownDefects = []byte{badPart}
		loadedDeviceRig(t, c).wantDisagreement(false)
		c.listed = []*simulatedDevice{blindGPU()}
		c.knownDefects = nil
		r := loadedDeviceRig(t, c)
		r.wantVerdict(badPart, "FAIL on cpu")
		r.wantDisagreement(false)
	})
}

func TestPartsBecomeSuspectIfAnUnprovenDeviceIsWrongAtALaterStart(t *testing.T) {
	const goodGolden = "golden:\n  images: [{image: golden/good.png, expect: []}]\n"
	for name, c := range map[string]struct {
		manifest string
		later    *simulatedDevice
	}{
		"only in batches":                {echoManifest, &simulatedDevice{mixesAt: 2}},
		"on a golden set of good images": {echoManifest + goodGolden, &simulatedDevice{sees: 200}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				gpu := &simulatedDevice{id: "cuda:0", overhead: 10 * ms, each: ms}
				config := rigConfig{listed: []*simulatedDevice{gpu}, manifest: c.manifest, plans: t.TempDir()}
				loadedDeviceRig(t, config).wantVerdict(goodPart, "PASS on cuda:0")
				c.later.id, c.later.overhead, c.later.each = gpu.id, gpu.overhead, gpu.each
				config.listed = []*simulatedDevice{c.later}
				config.knownDefects = []byte{badPart}
				r := loadedDeviceRig(t, config)
				r.wantVerdict(badPart, "FAIL on cpu")
				if r.reported.Load() == nil {
					t.Error("the parts that the device has passed are not suspect")
				}
			})
		})
	}
}
