import { createContext, useContext } from 'react'
import type { Language, Texts } from '../i18n/index.ts'
import type { ReviewItem } from '../state/item.ts'
import type { Snapshot } from '../state/state.ts'
import type { ReviewStore } from '../state/store.ts'

/** What every component may read. */
export interface AppContextValue {
  store: ReviewStore
  snapshot: Snapshot
  t: Texts
  language: Language
  /** Undefined until the node has said who the user is. */
  role?: string
  isEngineer: boolean
  canDecide: boolean
  /** The operator's name. Empty until it is known. */
  operator: string
  /** The display name of a defect class, from the item's recipe. */
  classLabel(item: ReviewItem, className: string, tool?: string): string
}

export const AppContext = createContext<AppContextValue | null>(null)

export function useApp(): AppContextValue {
  const value = useContext(AppContext)
  if (!value) throw new Error('useApp is called outside App')
  return value
}
