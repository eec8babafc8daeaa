package inspection

// IsEvidence reports whether j gives a person something to decide from its image: a spot check, or a defect that was
// called in a usable image. A defect in an image that is too dark, for example, says more about the lamp than about the
// part. When space runs short, the images of evidence that awaits review are given up last.
func (j Judgement) IsEvidence() bool {
	return j.SpotCheck || j.CallsDefect() && !j.HasImageFault()
}
