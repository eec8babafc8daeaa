import { useState } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import { usePolled } from '../../ui/hooks.ts'
import type { CollectionSummary } from '../../wire.gen.ts'
import type { User } from '../versions/api.ts'
import { useAdditions } from './additions.ts'
import { countBaseline, type Entry } from './images.ts'
import { allPages, readItems } from './items.ts'

/** Milliseconds. */
const pollInterval = { busy: 1500, idle: 5000 }

interface Contents {
  entries: Entry[]
  summary?: CollectionSummary
  /** The active version's result, if a draft is tested. */
  baseline?: CollectionSummary
}

async function readSet(name: string): Promise<Contents> {
  return { entries: (await readItems(name)).map((item) => ({ item })) }
}

export async function readResults(recipe: string, draft?: string) {
  const pages = await allPages(
    apiURL('/v1/collections/{recipe}', { path: { recipe }, query: { draft, page_size: 1000 } }),
  )
  // A running test reorders the images, so two pages may list the same one.
  const byID = new Map(
    pages.flatMap(({ images }) => images.map((it) => [it.item!.id, it as Entry])),
  )
  return {
    entries: [...byID.values()],
    summary: pages[0].summary!,
  }
}

async function readCollection(
  recipe: string,
  draft?: string,
  compares?: boolean,
): Promise<Contents> {
  const [tested, active] = await Promise.all([
    readResults(recipe, draft),
    compares && readResults(recipe),
  ])
  if (!active) return tested
  return {
    ...tested,
    baseline: { ...active.summary, counts: countBaseline(tested.entries, active.entries) },
  }
}

interface Options {
  name: string
  isCollection: boolean
  draft?: string
  isActive: boolean
  user: User
}

/** Reads a test set. For an engineer, it also has the node judge the collection's images that have no result. */
export function useCollection({ name, isCollection, draft, isActive, user }: Options) {
  const [reloads, setReloads] = useState(0)
  const { uploads } = useAdditions(name)
  const [isBusy, setBusy] = useState(false)
  const load = async () => {
    const contents = await (isCollection
      ? readCollection(name, draft, isActive && !!draft)
      : readSet(name))
    const { summary, baseline } = contents
    setBusy(Boolean(summary?.pending || summary?.toCollect || baseline?.pending))
    return { ...contents, name }
  }
  const key = `${name} ${isCollection} ${draft} ${user.by} ${reloads} ${uploads}`
  const { value, error } = usePolled(load, pollInterval[isBusy ? 'busy' : 'idle'], key)
  const contents = value?.name === name ? value : undefined

  const untested = [contents?.summary, contents?.baseline].findIndex((it) => it?.pending)
  const test = async () => {
    if (untested < 0 || !user.canChange) return
    const body = { draft: untested === 0 ? draft : undefined, by: user.by }
    await call('POST /v1/collections/{recipe}/test', { path: { recipe: name }, body })
  }
  const testing = usePolled(test, pollInterval.idle, `${key} ${untested}`)
  return { contents, error: error ?? testing.error, reload: () => setReloads((n) => n + 1) }
}
