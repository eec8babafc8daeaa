package imaging

// Match says how well a frame matches its template. Both measures tolerate defects and displaced edges, which a bad
// part of the right product has.
type Match struct {
	// Difference is the share of the frame that differs, 0 to 1: the mean squared difference, where the template's
	// squared contrast counts as one. Thin differences, which average out in blocks of 16 x 16 px, count less.
	Difference float64
	// Similarity is 1 for the same layout and 0 for an unrelated or an empty one: the contrast and structure terms of
	// SSIM over the means of these blocks. It is 1 where the template has no layout.
	Similarity float64
}
