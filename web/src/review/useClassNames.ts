// The classes that an operator can give a defect. They need no recipe: the node's statistics know every name in use.
import { useEffect, useState } from 'react'
import { call, nonEmpty } from '../api/routes.ts'
import { useApp } from '../app/context.ts'
import { classChoices } from '../state/rules.ts'
import type { ReviewItem } from '../state/item.ts'

/** A name that nobody has used for so long is no longer offered. Milliseconds. */
const nameLifetime = 90 * 86400_000

export interface ClassNames {
  /** In the order of their keys. While the page is open, a name keeps its place. Empty until all are known. */
  names: string[]
  add(name: string): void
  /** Asks the node for names that colleagues have added. */
  refresh(): void
}

async function fetchUsedNames(recipe: string, signal: AbortSignal): Promise<string[]> {
  const from = new Date(Date.now() - nameLifetime).toISOString()
  const query = nonEmpty({ by: 'class', recipe, from })
  const { groups } = await call('GET /v1/stats', { query, signal })
  return groups.flatMap((group) => group.class ?? []).sort()
}

export function useClassNames(item: ReviewItem | undefined): ClassNames {
  const { store, snapshot } = useApp()
  const recipeName = item?.result.frame?.recipe ?? ''
  const [used, setUsed] = useState(new Map<string, string[]>())
  const [refreshCount, setRefreshCount] = useState(0)
  const append = (names: string[]) =>
    setUsed((old) =>
      new Map(old).set(recipeName, [...new Set([...(old.get(recipeName) ?? []), ...names])]),
    )

  useEffect(() => {
    if (!item) return
    const abort = new AbortController()
    // After a failure the recipe's own classes remain, and the banner reports an unreachable node.
    fetchUsedNames(recipeName, abort.signal).then(append, () => abort.signal.aborted || append([]))
    return () => abort.abort()
  }, [!item, recipeName, refreshCount, snapshot.connectionCount])

  const recipe = store.recipeOf(item)
  const known = used.get(recipeName)
  const hasHeatmap = !!item?.result.judgements.some((j) => j.heatmap)
  return {
    names: recipe && known ? classChoices(recipe, known, hasHeatmap) : [],
    add: (name) => append([name]),
    refresh: () => setRefreshCount((count) => count + 1),
  }
}
