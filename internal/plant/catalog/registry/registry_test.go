package registry

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

func TestPushActivatesNothing(t *testing.T) {
	a := newPlant(t).newNode("a").start()
	ref := a.mustPush("7", "seven")
	// Put the same version into models.dir too, as `assay models import` does before a push.
	a.lay(a.modelsDir, "7", "seven")
	for range 2 {
		a.wantMissing("", inspection.ErrUnknownModel, "no version is active: activate one of 7")
		a.wantVersion("7", "seven")
		a.start()
	}
	a.activate("7")
	a.mustPush("8", "eight")
	a.start().wantVersion("", "seven")

	if again, existed, err := a.push("7", "seven"); err != nil || !existed || again != ref {
		t.Errorf("pushed again: got %v, %v, %v; want the same, and that it existed", again, existed, err)
	}
	_, _, err := a.plant.newNode("b").start().push("7", "other")
	wantError(t, err, inspection.ErrExists, "a number of its own")
}

func TestFoundVersionsSubmitOnlyWhatThePlantLacks(t *testing.T) {
	p := newPlant(t)
	a := p.newNode("a")
	a.lay(a.modelsDir, "1", "one").lay(a.modelsDir, "2", "two").start().wantVersion("", "two")

	b := p.newNode("b")
	b.lay(b.modelsDir, "2", "b's own").lay(b.modelsDir, "3", "three").start()
	b.wantMissing("", inspection.ErrNotReady, "is being fetched (m@2)")
	b.catchUp().wantVersion("", "two")
	b.wantWarning("dir/m/2 is not used", "node a: found in models.dir", "assay recipes release m@4")
	if notes := b.Notes(); len(notes) != 1 || !containsAll(notes[0], []string{"assay recipes release m@3"}) {
		t.Errorf("got the notes %q, want how to activate version 3", notes)
	}
	a.catchUp().wantVersion("3", "three")
	a.wantVersion("", "two")

	// Editing or deleting the files in models.dir must not affect a version that is already registered.
	b.stop()
	a.lay(a.modelsDir, "2", "edited").start().wantVersion("", "two")
	a.wantWarning("dir/m/2 is not used")
	clear(a.modelsDir)
	a.start().wantVersion("", "two")
	a.wantWarning()
}

func TestActiveFileChoosesOnlyTheFirstVersion(t *testing.T) {
	a := newPlant(t).newNode("a")
	a.modelsDir["m/active"] = &fstest.MapFile{Data: []byte("1")}
	a.lay(a.modelsDir, "1", "one").lay(a.modelsDir, "2", "two").start().wantVersion("", "one")
	a.activate("2")
	a.start().wantVersion("", "two")
	if note := a.repo.List()[0].Note; !containsAll(note, []string{"assay recipes release m@1"}) {
		t.Errorf("version 1 has the note %q, want how to activate it", note)
	}
}

// Version 2 of a model is only half copied at first. The node must report it as broken, rather than fall back to
// version 1. Once the copy is complete, the node must accept it under the same version number.
func TestBrokenFolderCanBeMended(t *testing.T) {
	a := newPlant(t).newNode("a")
	a.lay(a.bundled, "1", "one").lay(a.modelsDir, "2", "two")
	graph := a.modelsDir["m/2/"+models.GraphFile]
	graph.Data = graph.Data[:len(graph.Data)/2]
	a.start().wantMissing("", inspection.ErrUnknownModel, "m@2 is broken")
	a.lay(a.modelsDir, "2", "two").start().wantVersion("", "two")
}

func TestUpgradeWithOtherBundledModelsStopsNoLine(t *testing.T) {
	p := newPlant(t)
	a := p.newNode("a")
	b := p.newNode("b")
	a.lay(a.bundled, "1", "old").start()
	b.lay(b.bundled, "1", "old").start()

	a.lay(a.bundled, "1", "retrained").lay(a.bundled, "2", "new").start()
	a.wantVersion("", "old") // The node keeps using the old files, without having to fetch them from another node.
	b.catchUp().wantVersion("", "old")
	b.wantVersion("2", "new")
	a.wantWarning()
	b.wantWarning()
	if notes := a.Notes(); len(notes) != 1 || !containsAll(notes[0], []string{"m@1", "bundles other files"}) {
		t.Errorf("got the notes %q, want that the new files are not used", notes)
	}
	wantError(t, a.Remove(t.Context(), request("2")), inspection.ErrRefused, "part of the program")
}

func TestFetchSaysWhyAVersionIsMissing(t *testing.T) {
	p := newPlant(t)
	a := p.newNode("a").start()
	b := p.newNode("b").start()
	ref := a.mustPush("1", "one")
	a.activate("1")

	a.stop()
	b.catchUp().wantWarning("m@1 is not on this node", "no other node is running", "push it again")
	b.wantMissing("", inspection.ErrNotReady)

	a.start().beforeTransfer = func(file string) error {
		if file == models.ManifestFile {
			return errors.New("the transfer broke off")
		}
		return nil
	}
	b.catchUp().wantWarning("m@1 is not on this node", "node a: the transfer broke off")
	if left, _ := os.ReadDir(filepath.Join(b.dir, "models")); len(left) != 0 {
		t.Errorf("the transfer left %v", left)
	}

	a.beforeTransfer = func(string) error { return nil }
	b.room = 10
	b.catchUp().wantWarning("m@1 is not on this node", "free some space")
	b.room = 1 << 30

	c := p.newNode("c").start().catchUp()
	c.stop()
	noError(t, os.WriteFile(filepath.Join(a.dir, "models", ref.Digest, trainingImage), []byte("pixture"), 0o600))
	b.catchUp().wantWarning("m@1 is not on this node", "node a: its good/0001.png is damaged")
	a.wantWarning("m@1 has no intact copy", "good/0001.png is damaged")

	c.start()
	for _, n := range []*node{b, a} {
		n.catchUp().wantVersion("", "one")
		n.wantWarning()
	}
}

func TestFullDiskDoesNotStopAFoundVersion(t *testing.T) {
	p := newPlant(t)
	a := p.newNode("a")
	a.room = 0
	a.lay(a.modelsDir, "1", "one").start().wantVersion("", "one")
	a.wantWarning("m@1 has no intact copy", "free some space")
	p.newNode("b").start().catchUp().wantVersion("", "one")
	a.room = 1 << 30
	a.catchUp().wantWarning()
}

// Model files that were modified while the node was off are not used. Pushing the same version again repairs them.
func TestDamagedCopyDoesNotJudge(t *testing.T) {
	a := newPlant(t).newNode("a").start()
	ref := a.mustPush("1", "one")
	a.activate("1")
	other := filesOf(t, "other")[models.ManifestFile]
	noError(t, os.WriteFile(filepath.Join(a.dir, "models", ref.Digest, models.ManifestFile), other, 0o600))
	a.start().catchUp().wantMissing("", inspection.ErrNotReady)
	a.wantWarning("m@1 is not on this node", "push it again")
	a.mustPush("1", "one")
	a.wantVersion("", "one")
	a.wantWarning()
}

func TestBucketOutlivesAllNodes(t *testing.T) {
	p := newPlant(t)
	bucket := &memoryBucket{objects: map[string][]byte{}, err: errors.New("it is down")}
	p.bucket = bucket
	a := p.newNode("a").start()
	a.mustPush("1", "one")
	a.catchUp().wantWarning("m@1 is not in images.bucket yet", "it is down")
	bucket.err = nil
	a.catchUp().wantWarning()
	a.stop()

	uploads := bucket.puts
	b := p.newNode("b").start().catchUp()
	b.wantVersion("1", "one")
	if bucket.puts != uploads {
		t.Error("b uploaded the version again")
	}
	noError(t, b.Remove(t.Context(), request("1")))
	if b.catchUp(); len(bucket.objects) != 0 {
		t.Errorf("%d objects outlive the removal", len(bucket.objects))
	}
}

func TestRemovalReachesAllNodes(t *testing.T) {
	p := newPlant(t)
	a := p.newNode("a")
	a.lay(a.modelsDir, "1", "one").lay(a.modelsDir, "2", "two").start()
	b := p.newNode("b").start().catchUp()
	one := b.Resolve(inspection.ModelSelector{Name: "m", Version: "1"})
	wantError(t, b.Remove(t.Context(), request("2")), inspection.ErrRefused, "activate another one first")
	wantError(t, b.Remove(t.Context(), request("9")), inspection.ErrUnknownModel)
	// Version 5 shares its files with version 2. Removing version 5 must not delete those files.
	b.mustPush("5", "two")
	noError(t, b.Remove(t.Context(), request("5")))
	noError(t, b.Remove(t.Context(), request("1")))
	// Version 1 has been removed, but is still in a.modelsDir. Restarting node a must not bring it back.
	for _, n := range []*node{a.start(), b} {
		n.catchUp().wantMissing("1", inspection.ErrUnknownModel)
		n.wantVersion("", "two")
		if n.deps.Store.Has(one.Digest) {
			t.Errorf("node %s keeps the files", n.name)
		}
	}

	// Version 2 is active, but can be removed because it is the only version left. Pushing it again must not reactivate
	// it.
	noError(t, b.Remove(t.Context(), request("2")))
	b.mustPush("2", "two")
	a.start().catchUp().wantMissing("", inspection.ErrUnknownModel, "no version is active")
	if e := a.Activations("m")[0]; e.Act != inspection.ActivationDeactivate || e.From != "2" || e.By != "ann" {
		t.Errorf("the history ends with %+v, want that ann has deactivated version 2", e)
	}
	if got := a.NextVersion("m"); got != "6" {
		t.Errorf("the next version is %s, want 6", got)
	}
}

func TestChangesAtTwoNodesDoNotOverwriteEachOther(t *testing.T) {
	p := newPlant(t)
	a := p.newNode("a").start()
	var refs [5]inspection.ModelRef
	for i := 1; i < len(refs); i++ {
		refs[i] = a.mustPush(fmt.Sprint(i), fmt.Sprint("number ", i))
	}
	a.activate("1")
	b := p.newNode("b").start().catchUp()

	a.activate("2")
	wantError(t, b.tryActivate(refs[3]), inspection.ErrStale)

	noError(t, a.Remove(t.Context(), request("3")))
	wantError(t, b.tryActivate(refs[3]), inspection.ErrStale)
	b.wantVersion("", "number 2")

	b.activate("4")
	// Node a tries to remove version 4 before it learns that node b has activated that version.
	noError(t, a.Remove(t.Context(), request("4")))
	a.catchUp().wantVersion("", "number 4")
	b.catchUp().wantVersion("", "number 4")
}
