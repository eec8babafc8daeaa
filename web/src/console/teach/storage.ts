// The settings of unfinished teachings, so that they outlast a reload and a closed tab. The node has their images.
import type { Job, Settings } from './useTeaching.ts'

/** Whose teaching it is, of which product, and of which tool's model. A new product has no tool. */
export type Owner = [user: string, product: string, toolModel: string]

export interface Unfinished {
  settings: Settings
  /** The last request to the node. */
  job?: Job
  /** The ids of the items that this browser has added. */
  own: string[]
  /** The ids of the bad items for which the engineer has answered where the defect is, perhaps without a box. */
  asked: string[]
}

const storageKey = 'assay.teaching'

function readAll(): Record<string, Unfinished | undefined> {
  try {
    return JSON.parse(localStorage.getItem(storageKey) ?? '{}')
  } catch {
    return {}
  }
}

export const restore = (owner: Owner) => readAll()[JSON.stringify(owner)]

/** Without a teaching, this forgets the stored one. It returns false if the browser's storage is full or forbidden. */
export function save(owner: Owner, teaching?: Unfinished): boolean {
  try {
    const all = { ...readAll(), [JSON.stringify(owner)]: teaching }
    localStorage.setItem(storageKey, JSON.stringify(all))
    return true
  } catch {
    return false
  }
}

/** The names of the new products that a user has begun to teach. */
export const unfinishedProducts = (user: string) =>
  Object.keys(readAll())
    .map((key) => JSON.parse(key) as Owner)
    .flatMap(([owner, product, toolModel]) => (owner === user && !toolModel ? product : []))
