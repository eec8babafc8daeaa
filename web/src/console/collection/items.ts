// Reading the items of a test set.
import { fetchJSON, RefusedError } from '../../api/http.ts'
import { apiURL, pageURL, type ApiURL } from '../../api/routes.ts'
import type { TestItem } from '../../wire.gen.ts'

export async function allPages<T extends { nextPageToken: string }>(url: ApiURL<T>): Promise<T[]> {
  const pages: T[] = []
  do {
    pages.push(await fetchJSON<T>(pageURL(url, pages.at(-1)?.nextPageToken)))
  } while (pages.at(-1)!.nextPageToken)
  return pages
}

export async function readItems(name: string): Promise<TestItem[]> {
  const url = apiURL('/v1/testsets/{name}', { path: { name }, query: { page_size: 1000 } })
  const pages = await allPages(url).catch((error: Error) => {
    // A named set exists for as long as it has an image.
    if (error instanceof RefusedError && error.status === 404) return []
    throw error
  })
  return pages.flatMap(({ items }) => items)
}
