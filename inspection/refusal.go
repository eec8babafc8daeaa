package inspection

// Refusal says why the interlock refuses a part at a station. Such a part is called stopped. A Refusal is never stored,
// because a setting, a challenge or a restore can change it long after the part was inspected.
type Refusal struct {
	Code    string  // Code is an interlock.Refusal, such as SUSPECT.
	Problem Problem // Problem has a finer code, such as PART_HELD, and no text.
	Detail  string  // Detail gives the reason and the remedy in English.
}
