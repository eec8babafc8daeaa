import { createContext, useContext } from 'react'
import { apiURL } from '../../api/routes.ts'
import type { Box, TestItem } from '../../wire.gen.ts'
import type { User } from '../versions/api.ts'
import type { Entry } from './images.ts'

/** What the cards of the tab Images share. */
export interface ShownSet {
  /** The name of the test set. The product's collection has the product's name. */
  name: string
  /** False for a named test set, whose images are neither taught nor tested on this tab. */
  isCollection: boolean
  /** The id of the draft that is tested. Without it, the active version is tested. */
  draft?: string
  /** The product has a taught model, so confirming an image also makes it an image for teaching. */
  canTeach?: boolean
  entries: Entry[]
  user: User
  reload(): void
  /** Shows one of several images whole. With `marks`, dragging draws a box around a defect. */
  open(among: Entry[], at: number, marks?: boolean): void
}

export const SetContext = createContext<ShownSet | null>(null)

export const useShownSet = () => useContext(SetContext)!

/** The width is the maximum, in pixels. */
export const itemURL = (set: string, { id }: Pick<TestItem, 'id'>, width: number, crop?: Box) =>
  apiURL('/v1/testsets/{name}/items/{id}/view', {
    path: { name: set, id },
    query: { width, box: crop && [crop.x1, crop.y1, crop.x2, crop.y2].join() },
  })
