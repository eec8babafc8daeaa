// Reading and changing the items of a test set.
import { fetchJSON, RefusedError, staleStatus } from '../../api/http.ts'
import { apiURL, longCall, pageURL, type ApiURL } from '../../api/routes.ts'
import type { TestItem, UpdateTestItemsRequest } from '../../wire.gen.ts'
import { texts } from './i18n/index.ts'
import { forgetUnconfirmed } from './unconfirmed.ts'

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

/** An item as the page has shown it. One that has just joined its set has no revision. */
export type ShownItem = Pick<TestItem, 'id'> & Partial<Pick<TestItem, 'revision'>>

/**
 * The revisions that this browser tab has itself replaced, and the one that it has made, by set and item. A person may
 * make a second change before the first one has been read back, and that is no conflict.
 */
const ownChanges = new Map<string, { replaced: string[]; latest: string }>()

/** Changes the labels or the use of items, unless somebody else has changed their labels since they were shown. */
export async function updateItems(
  name: string,
  shown: ShownItem[],
  change: UpdateTestItemsRequest,
) {
  const keyOf = (id: string) => `${name} ${id}`
  const revisions: Record<string, string> = {}
  for (const { id, revision } of shown) {
    const own = ownChanges.get(keyOf(id))
    if (revision) revisions[id] = own?.replaced.includes(revision) ? own.latest : revision
  }
  const body = { ...change, items: shown.map(({ id }) => id), revisions }
  const done = await longCall('POST /v1/testsets/{name}/items/update', {
    path: { name },
    body,
  }).catch((error: Error) => {
    if (!(error instanceof RefusedError) || error.status !== staleStatus) throw error
    for (const { id } of shown) ownChanges.delete(keyOf(id))
    const language = document.documentElement.lang.startsWith('zh') ? 'zh' : 'en'
    throw new RefusedError(texts[language].conflict, staleStatus)
  })
  for (const [id, before] of Object.entries(revisions)) {
    const replaced = [...(ownChanges.get(keyOf(id))?.replaced ?? []), before]
    ownChanges.set(keyOf(id), { replaced, latest: done.revisions[id] ?? before })
  }
  return done
}

export async function removeItems(name: string, items: string[], by: string, reason: string) {
  if (items.length === 0) return
  await longCall('POST /v1/testsets/{name}/items/remove', {
    path: { name },
    body: { items, by, reason },
  })
  forgetUnconfirmed(({ stored }) => stored?.testSet === name && items.includes(stored.item))
}
