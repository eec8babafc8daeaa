import { createContext, useContext } from 'react'
import type { Board } from '../state/item.ts'
import type { Snapshot } from '../state/snapshot.ts'
import type { Station } from '../state/store.ts'
import type { Language, Text } from '../i18n/en.ts'

/** What every part of the page reads. */
export interface Shared {
  station: Station
  s: Snapshot
  t: Text
  language: Language
  engineer: boolean
  mayDecide: boolean
  /** The operator's name; empty until it is known. */
  who: string
  /** What people call a class of this board's model. */
  name(b: Board, className: string): string
}

export const StationContext = createContext<Shared | null>(null)

export function useStation(): Shared {
  const shared = useContext(StationContext)
  if (!shared) throw new Error('used outside the station')
  return shared
}
