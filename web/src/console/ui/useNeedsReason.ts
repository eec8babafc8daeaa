import { apiURL } from '../../api/routes.ts'
import { useResource } from './useResource.ts'

/**
 * Whether a change to the product needs a typed reason, which it does once a station has run the product. Without a
 * product, and until the node has answered, it does. The node has the last word, because it also sees the other lines.
 */
export function useNeedsReason(product?: string): boolean {
  const url = product && apiURL('/v1/results', { query: { recipe: product, page_size: 1 } })
  return useResource(url).value?.results.length !== 0
}
