// Package locate finds the position and angle (the pose) of a part in a frame, and cuts out upright crops; see
// [Locator]. It can also propose the settings for this from images of good parts; see [Sample]. The settings are a
// template image, patterns (the areas whose edges are matched) and a mask (the area that is inspected).
//
// One method is shape-based matching (Steger, "Similarity measures for occlusion, clutter, and illumination invariant
// object recognition", 2001). A generalised Hough transform finds candidate poses in a downscaled frame. Each candidate
// is then refined through an image pyramid by a least-squares fit to subpixel edges. Only the positions and directions
// of edges are used, so the method tolerates changes in brightness and missing features.
//
// The other method is blob analysis, for parts without an exact shape. It subtracts a model of the background,
// thresholds the difference, and takes the pose from the moments of the part's silhouette. Both methods share the
// checks for further objects and for protrusions.
//
// The package does not depend on models, verdicts or queues.
package locate
