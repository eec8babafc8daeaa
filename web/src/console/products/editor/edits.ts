// The unsaved edits of this browser tab. They outlast every view, and a reload; closing the tab asks first.
import { useSyncExternalStore } from 'react'
import { ownerOf } from '../../../auth/api.ts'
import type { Unsaved } from '../try/api.ts'

/** A recipe as it is on the screen. */
export interface Edit extends Unsaved {
  /** The revision that a release would replace. */
  base: number
  /** For each model, the crops that it was taught from. See cropsOf. */
  taught: Record<string, string | undefined>
}

interface History {
  /** Undefined stands for the saved recipe. */
  present?: Edit
  past: (Edit | undefined)[]
  /** What made the last step. Typing in one field is one step. */
  source?: string
}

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

function store(key: string, history?: History): void {
  histories = { ...histories, [key]: history }
  const kept = Object.entries(histories).flatMap(([name, steps]) => {
    const present = steps?.present
    const templates = present?.templates.filter(({ sha256 }) => sha256)
    return present ? [[name, { present: { ...present, templates }, past: [] }]] : []
  })
  try {
    sessionStorage.setItem(storageKey, JSON.stringify(Object.fromEntries(kept)))
  } catch {
    // without the storage, the question before leaving is the only guard
  }
  for (const listener of listeners) listener()
}

// Not in an effect: those of a hidden page are cleaned up.
addEventListener('beforeunload', (event) => {
  if (Object.values(histories).some((history) => history?.present)) event.preventDefault()
})

function subscribe(listener: () => void) {
  listeners.add(listener)
  return () => void listeners.delete(listener)
}

export const useHistories = () => useSyncExternalStore(subscribe, () => histories)

/** Whose edit of what: a product's active revision, or a draft of it. */
export const editKey = (user: string, product: string, draft = '') =>
  JSON.stringify([ownerOf(user), product, draft])

export const presentEdit = (key: string) => histories[key]?.present

/** Adds a step that can be undone. Without an edit, it discards. */
export function record(key: string, present?: Edit, source?: string): void {
  const last = histories[key] ?? { past: [] }
  const continues = source !== undefined && source === last.source
  const past = continues ? last.past : [...last.past, last.present].slice(-maxSteps)
  store(key, { present, past, source })
}

export function undo(key: string): void {
  const past = histories[key]?.past ?? []
  if (past.length > 0) store(key, { present: past.at(-1), past: past.slice(0, -1) })
}

export const forget = (key: string) => store(key)
