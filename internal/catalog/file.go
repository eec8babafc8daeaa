package catalog

// File names the file within the recipe directory that defines a recipe. It is empty if none does.
func (c *Catalog) File(recipe string) string {
	for _, s := range c.fileStatuses() {
		if s.Name == recipe && !s.Removed {
			return s.File
		}
	}
	return ""
}
