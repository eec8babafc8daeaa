// The unsaved edits of this browser tab. They outlast every view, and a reload; closing the tab asks first. The node
// keeps those of a product that is not created yet: see unfinished.ts.
import { useSyncExternalStore } from 'react'
import { ownerOf } from '../../../auth/api.ts'
import type { Unsaved } from '../try/api.ts'
import type { Kept } from './unfinished.ts'

/** A recipe as it is on the screen. */
export interface Edit extends Unsaved {
  /** The revision that a release would replace. */
  base: number
  /** For each model, the crops that it was taught from. See cropsOf. */
  taught: Record<string, string | undefined>
}

export interface History {
  /** Undefined stands for the saved recipe. */
  present?: Edit
  past: (Edit | undefined)[]
  /** What made the last step. Typing in one field is one step. */
  source?: string
  /** What the node has of a product that is not created yet. */
  kept?: Kept
  /** Why the node does not have the present edit of such a product. */
  failure?: { message: string; isConflict: boolean }
}

/** Whether there is an edit that only this browser tab has. */
export const isUnsaved = (history?: History) =>
  Boolean(history?.present) &&
  JSON.stringify(history!.present) !== JSON.stringify(history!.kept?.edit)

const storageKey = 'assay.edits'
const maxSteps = 100

/** A new template is too large for the storage. After a reload the page asks for it again. */
function restore(): Record<string, History | undefined> {
  try {
    return JSON.parse(sessionStorage.getItem(storageKey) ?? '{}')
  } catch {
    return {}
  }
}

let histories = restore()
const listeners = new Set<() => void>()

export function store(key: string, history?: History): void {
  histories = { ...histories, [key]: history }
  const unsaved = Object.entries(histories).flatMap(([name, steps]) => {
    if (!isUnsaved(steps)) return []
    const { present, kept } = steps!
    const templates = present!.templates.filter(({ sha256 }) => sha256)
    return [[name, { present: { ...present, templates }, kept, past: [] }]]
  })
  try {
    sessionStorage.setItem(storageKey, JSON.stringify(Object.fromEntries(unsaved)))
  } catch {
    // without the storage, the question before leaving is the only guard
  }
  for (const listener of listeners) listener()
}

// Not in an effect: those of a hidden page are cleaned up.
addEventListener('beforeunload', (event) => {
  if (Object.values(histories).some(isUnsaved)) event.preventDefault()
})

function subscribe(listener: () => void) {
  listeners.add(listener)
  return () => void listeners.delete(listener)
}

export const useHistories = () => useSyncExternalStore(subscribe, () => histories)

/** Whose edit of what: a product's active revision, or a draft of it. */
export const editKey = (user: string, product: string, draft = '') =>
  JSON.stringify([ownerOf(user), product, draft])

export const historyOf = (key: string) => histories[key]

/** Adds a step that can be undone. Without an edit, it discards. */
export function record(key: string, present?: Edit, source?: string): void {
  const last = histories[key] ?? { past: [] }
  const continues = source !== undefined && source === last.source
  const past = continues ? last.past : [...last.past, last.present].slice(-maxSteps)
  store(key, { ...last, present, past, source })
}

export function undo(key: string): void {
  const { past = [], ...rest } = histories[key] ?? {}
  if (past.length === 0) return
  store(key, { ...rest, present: past.at(-1), past: past.slice(0, -1), source: undefined })
}

export const forget = (key: string) => store(key)
