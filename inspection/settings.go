package inspection

// SettingsText is one section of the plant's settings, as its author wrote it.
type SettingsText struct {
	YAML []byte // the section under its name, as in a node's file
	Base int    // see ConfigChange.Base
}

// SettingsRequest says who changes the plant's settings, and why.
type SettingsRequest struct {
	Author, Reason string
	// DeleteHistory permits a shorter retention. What that deletes, no rollback brings back.
	DeleteHistory bool
}
