import { createContext, useContext } from 'react'
import type { Board } from './board.ts'
import type { Snapshot } from './snapshot.ts'
import type { Station } from './station.ts'
import type { Language, Text } from './text.ts'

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
