package node_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/http"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

// damagedFrame is a frame that must be refused, with the expected reason.
type damagedFrame struct {
	name   string
	frame  inspection.Frame
	reason inspection.Reason
}

// damagedFrames returns corrupted images of good boards. If the node wrongly inspects a partly decoded image or a stale
// buffer, the board will pass, which exposes the bug.
func damagedFrames(n *testutil.Node) []damagedFrame {
	var all []damagedFrame
	add := func(name string, f inspection.Frame, reason inspection.Reason) {
		all = append(all, damagedFrame{name, f, reason})
	}
	jpeg := n.GoodBoard(inspection.FormatJPEG)
	png := n.GoodBoard(inspection.FormatPNG)
	for percent := range 100 {
		for _, f := range []inspection.Frame{jpeg, png} {
			data := testutil.ImageBytes(f)
			add(fmt.Sprintf("%s cut at %d %%", f.Image.Format, percent),
				testutil.WithImage(f, data[:len(data)*percent/100]), inspection.ReasonImage)
		}
	}
	clean := testutil.ImageBytes(png)
	pixels := bytes.Index(clean, []byte("IDAT")) + 4
	for i := range 40 { // flip single bits, which only the chunk's CRC can reveal
		data := bytes.Clone(clean)
		at := pixels + i*(len(clean)-pixels-16)/40
		data[at] ^= 1 << (i % 8)
		add(fmt.Sprintf("bit %d of byte %d flipped", i%8, at), testutil.WithImage(png, data), inspection.ReasonImage)
	}
	wide := jpeg
	wide.Image.Width = 641
	add("another width than its header's", wide, inspection.ReasonImage)
	mislabelled := png
	mislabelled.Image.Format = inspection.FormatJPEG
	add("a PNG called JPEG", mislabelled, inspection.ReasonImage)
	unlabelled := testutil.WithImage(jpeg, testutil.ImageBytes(jpeg)[2:])
	unlabelled.Image.Format = inspection.FormatUnknown
	add("neither a format nor a signature", unlabelled, inspection.ReasonImage)
	add("text", testutil.WithImage(jpeg, bytes.Repeat([]byte("this is no image\n"), 500)), inspection.ReasonImage)
	add("a PNG of 65535 x 65535", testutil.WithImage(png, pngBomb(clean)), inspection.ReasonImageTooLarge)
	add("a JPEG of 65535 x 65535", testutil.WithImage(jpeg, jpegBomb(testutil.ImageBytes(jpeg))),
		inspection.ReasonImageTooLarge)
	return all
}

// pngBomb returns a copy of a PNG whose header claims 65535 x 65535 pixels. The header's CRC is updated to match.
func pngBomb(data []byte) []byte {
	out := bytes.Clone(data)
	binary.BigEndian.PutUint32(out[16:], 65535)
	binary.BigEndian.PutUint32(out[20:], 65535)
	binary.BigEndian.PutUint32(out[29:], crc32.ChecksumIEEE(out[12:29]))
	return out
}

// jpegBomb returns a copy of a JPEG whose header claims 65535 x 65535 pixels.
func jpegBomb(data []byte) []byte {
	out := bytes.Clone(data)
	// Find the SOF0 segment. Its fields are marker, length, precision, height and width.
	at := bytes.Index(out, []byte{0xff, 0xc0})
	binary.BigEndian.PutUint16(out[at+5:], 65535)
	binary.BigEndian.PutUint16(out[at+7:], 65535)
	return out
}

func TestDamagedImagesNeverPass(t *testing.T) {
	t.Parallel()
	n := testutil.SharedNode(t)
	s := n.NewCamera("cam-1")
	whole := [2]inspection.Frame{n.GoodBoard(inspection.FormatJPEG), n.BadBoard(inspection.FormatJPEG)}
	want := [2]inspection.Verdict{n.Judge(s, whole[0]).Verdict, n.Judge(s, whole[1]).Verdict}
	if want[0] != inspection.Pass || want[1] != inspection.Fail {
		t.Fatalf("the whole images are %v, want PASS and FAIL", want)
	}
	all := damagedFrames(n)
	var tickets, between []*camera.Ticket
	// Send an intact image after each damaged image, alternating between a good and a defective board.
	for i, d := range all {

		tickets = append(tickets, n.Send(s, d.frame))
		between = append(between, n.Send(s, whole[i%2]))
	}
	for i, d := range all {
		checkRefused(t, n, d, n.WaitAnswer(tickets[i]))
		if o := n.WaitAnswer(between[i]); o.Verdict != want[i%2] || o.Source != inspection.SourceModel {
			t.Errorf("the whole image after %q: %v by %v, want %v by the model", d.name, o.Verdict, o.Source, want[i%2])
		}
	}
	seqs := map[uint64]int{}
	for _, r := range n.ListResults(inspection.Query{Camera: "cam-1", Limit: 1000}) {
		seqs[r.Frame.Key.Seq]++
	}
	for seq := range uint64(2 + 2*len(all)) {
		if seqs[seq+1] != 1 {
			t.Errorf("frame %d has %d results, want 1", seq+1, seqs[seq+1])
		}
	}
	// Check that a few of the damaged images can be downloaded exactly as they were sent.
	for _, i := range []int{40, 41, len(all) - 1} {
		id := n.WaitAnswer(tickets[i]).Answer.ID
		n.WaitImageKept(id)
		code, body := n.Get("/v1/results/" + string(id) + "/image")
		if code != http.StatusOK || body != string(testutil.ImageBytes(all[i].frame)) {
			t.Errorf("%s: status %d with %d bytes, want those that were sent", all[i].name, code, len(body))
		}
	}
}

func checkRefused(t *testing.T, n *testutil.Node, d damagedFrame, o camera.Outcome) {
	t.Helper()
	if o.Verdict != inspection.Undetermined || o.Reason != d.reason || o.Answer.Judgement.Detail == "" {
		t.Errorf("%s: %v, reason %q, detail %q; want UNDETERMINED, %s and why",
			d.name, o.Verdict, o.Reason, o.Answer.Judgement.Detail, d.reason)
	}
	r := n.Result(o.Answer.ID)
	if r.Effective.Verdict != inspection.Undetermined || len(r.Judgements) != 1 {
		t.Errorf("%s: recorded %v with %d judgements, want UNDETERMINED with 1",
			d.name, r.Effective.Verdict, len(r.Judgements))
	}
	empty := len(testutil.ImageBytes(d.frame)) == 0
	if state := r.Image.State; !empty && state != inspection.ImagePending && state != inspection.ImageKept {
		t.Errorf("%s: its image is %v, want pending or kept", d.name, state)
	}
}
