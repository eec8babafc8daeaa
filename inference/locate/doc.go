// Package locate finds the position and angle of a part in a frame, and cuts upright crops from it. It also proposes
// a template, patterns and a mask from images of good parts.
//
// The method is shape-based matching (Steger, "Similarity measures for occlusion, clutter, and illumination invariant
// object recognition", 2001). A generalised Hough transform lists poses in a small copy of the frame. Least squares on
// subpixel edges refines each through an image pyramid. Only the places and directions of edges count, so brightness
// does not matter, and a missing feature costs only its own edges.
//
// It knows nothing of models, verdicts or queues.
package locate
