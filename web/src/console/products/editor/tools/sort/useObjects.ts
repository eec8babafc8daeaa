// The objects of the collection's images, which are the examples of a classifier that sorts objects.
import { useMemo, useState } from 'react'
import { RefusedError } from '../../../../../api/http.ts'
import { parseVerdict } from '../../../../../state/item.ts'
import type { StripImage } from '../../../try/api.ts'
import { useAnswer } from '../../../try/useAnswer.ts'
import { useEditing, type Editing } from '../../context.ts'
import { findersAlone, objectsIn, tryFinders } from '../../objects/find.ts'
import { finderOf, findersOf, type FoundObject } from '../../objects/rules.ts'
import { listAt, textAt } from '../../recipe.ts'
import { sortedShapes } from './classes.ts'

export interface ImageObjects {
  /** The whole objects, by the names of the regions that stand for them. */
  byRegion: Record<string, FoundObject[]>
  /** How many further objects reach the border. No model sees these. */
  atBorder: number
  /** False if a finder has failed or refused the image, for example because of a fragment. */
  passes: boolean
}

async function findIn(editing: Editing, image: StripImage, signal: AbortSignal) {
  const { recipe, collection } = editing
  const found: ImageObjects = { byRegion: {}, atBorder: 0, passes: true }
  for (const region of sortedShapes(recipe, collection.itemOf(image).view)) {
    const finder = finderOf(recipe, region)
    if (!finder) continue
    const response = await tryFinders(editing, [finder], image, signal)
    const classes = listAt(recipe, [...region.path, 'each', 'classes'])
    const { all, whole } = objectsIn(response, region.finder!, classes)
    found.byRegion[textAt(recipe, [...region.path, 'name'])] = whole
    found.atBorder += all.length - whole.length
    found.passes &&= parseVerdict(response.judgement.verdict) === 'PASS'
  }
  return found
}

/** An image that the node refuses must not hold up the others. */
function asEmpty(error: unknown): ImageObjects {
  if (!(error instanceof RefusedError)) throw error
  return { byRegion: {}, atBorder: 0, passes: false }
}

/** Finds the objects of one image after another. */
export function useObjects() {
  const editing = useEditing()
  const { recipe, collection } = editing
  const { images } = collection
  const finders = findersOf(recipe)
  const settings = findersAlone(recipe, finders)
  const known = useMemo(() => new WeakMap<StripImage, ImageObjects>(), [settings])
  const [, setCount] = useState(0)
  const work = async (signal: AbortSignal) => {
    for (const image of images.filter((it) => !known.has(it))) {
      // oxlint-disable-next-line react/immutability -- a cache, whose growth setCount renders
      known.set(image, await findIn(editing, image, signal).catch(asEmpty))
      setCount((n) => n + 1)
    }
  }
  const answer = useAnswer(useMemo(() => (finders.length > 0 ? work : undefined), [known, images]))
  return { ...answer, of: (image: StripImage) => known.get(image) }
}
