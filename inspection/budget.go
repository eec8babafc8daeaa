package inspection

import "time"

// UnlimitedBudget is the longest budget that a frame can have. Clients give it to stored images, such as the files of a
// folder, because no part waits for their verdicts.
const UnlimitedBudget = time.Hour

// IsUnlimited reports whether budget is what remains of UnlimitedBudget. A client subtracts the time for which a frame
// has waited, so the node never sees the full hour.
func IsUnlimited(budget time.Duration) bool { return budget > UnlimitedBudget/2 }
