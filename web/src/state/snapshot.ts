// What components read of the station.
import type { Board, Word } from './item.ts'
import type { Scope } from './lists.ts'
import type { Ready } from '../api/client.ts'
import type { Saying } from './outbox.ts'
import type { Queue } from './queue.ts'
import type { Sight } from './display.ts'

/** A decision that waits for its author's confirmation, with the board as it was shown. */
export interface Overruling {
  board: Board
  words: Word[]
  theirs: Word[]
}

export type Notice =
  | 'ahead'
  | 'noCall'
  | 'nothingToUndo'
  | 'name'
  | 'noHeatmap'
  | 'noReference'
  | 'noPicture'
  | 'draw'
  | 'frozen'
  | 'tooSoon'
  | 'tooFast'
  | 'notDrawn'
  | 'unknownSerial'
  | 'scanFailed'
  | 'readOnly'
  | 'bulkDone'
  | 'bulkUndoing'
  | 'bulkUndone'
  | 'undoFailed'
  | 'undoSingle'

export interface Snapshot {
  scope: Scope
  queue: Queue
  current?: Board
  call: number
  /** Results of the filter that await review, and that are held. */
  left: number
  held: number
  /** Who else is at a result, by its id. */
  others: Map<string, string>
  /** Of the last bulk decision, or its undo. */
  bulk: { recorded: number; skipped: number }
  /** See Feed. */
  connection: number
  error?: string
  loading: boolean
  /** The node does not answer since then; milliseconds since 1970. */
  awaySince?: number
  ready?: Ready
  notice?: Notice
  note: string
  /** The last code that a barcode reader gave. */
  scanned: string
  /** Grows whenever the operator has something else to look at. */
  scene: number
  sight?: Sight
  overruling?: Overruling
  stale: Saying[]
  /** Unsent decisions of people who are not logged in. */
  ofOthers: Saying[]
  refused: Saying[]
  waiting: number
  decided: number
  now: number
}
