package backend

import "sync"

// GraphCache keeps the graphs that a Runtime has read, for as long as the caller keeps the cache. The zero value is
// ready to use.
type GraphCache struct{ graphs sync.Map }

// CachedGraph returns the graph that is stored under key, and calls read if there is none. A nil cache stores nothing.
func CachedGraph[G any](c *GraphCache, key string, read func() (G, error)) (G, error) {
	if c == nil {
		return read()
	}
	once, _ := c.graphs.LoadOrStore(key, sync.OnceValues(read))
	return once.(func() (G, error))() //nolint:forcetypeassert // A runtime has one type of graph.
}
