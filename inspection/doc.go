// Package inspection defines Assay's domain types, and the pure functions that turn model output into a verdict.
//
// A [Frame] is one camera image with its metadata, and a [Recipe] says how to inspect the frames of one product. The
// outcome then passes through these stages:
//
//  1. Each tool reports a [ToolResult] for its region. A model's raw detections are [Candidate] values, and the recipe
//     "calls" those that count as a [Defect].
//  2. The recipe combines what the tools found into a [Judgement], which has a [Verdict]. A frame can have several
//     judgements, for example a fallback and a late one; see [JudgementKind].
//  3. The camera gets an [Answer]. The verdict that was sent to the line is recorded as an [Announcement].
//  4. An operator may add a [Disposition], such as "false call".
//  5. The frame's [Result] collects its judgements, announcements and dispositions, and [Effective] combines them into
//     the [EffectiveVerdict].
//  6. Package trace groups the frames of one part at one station into a run. A called defect or a hold becomes a
//     [Finding], which also counts against the part's later runs until it is resolved.
//  7. The interlock makes the decision whether the part may pass, from the run and the part's history. A PLC gets that
//     decision as OK or NG, together with a [PartSummary].
//
// The package does no I/O, starts no goroutines and reads no clock. It is independent of how frames arrive, which
// engine judges them and where results are stored.
package inspection
