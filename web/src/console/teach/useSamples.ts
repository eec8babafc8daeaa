import { useRequest } from '../../ui/hooks.ts'
import type { Box, UpdateTestItemsRequest } from '../../wire.gen.ts'
import { isDueForTeaching, useAdditions } from '../collection/additions.ts'
import { texts } from '../collection/i18n/index.ts'
import { actions, isForTeaching, isReserved, labelOf, nameOf } from '../collection/images.ts'
import { removeItems, updateItems } from '../collection/items.ts'
import { useReasonPrompt } from '../collection/useReasonPrompt.tsx'
import type { StripImages } from '../collection/useStripImages.ts'
import type { Label } from '../products/try/folders.ts'
import { useTexts } from '../ui/useTexts.ts'
import { beforeRelease } from './api.ts'
import type { Sample } from './samples.ts'

export const cornersOf = (boxes: Box[]) =>
  boxes.map(({ x1, y1, x2, y2 }) => [x1, y1, x2, y2]).join()

interface Options {
  /** The images protect a release, so the node may demand a reason for a correction. */
  isReleased: boolean
  /** Leaves out the images that this browser has not added, such as those of an abandoned attempt. */
  onlyOwn: boolean
  /** The ids of the items that this browser added before the page was loaded. */
  ownBefore: string[]
}

/** The labelled images from which a product is taught, and the corrections of them. Each is saved at once. */
export function useSamples(collection: StripImages, { isReleased, onlyOwn, ownBefore }: Options) {
  const text = useTexts(texts)
  const { name, user } = collection
  const { all, reading } = useAdditions(name)
  const correction = useRequest()
  const prompt = useReasonPrompt()
  const own = new Set([...ownBefore, ...all.flatMap(({ image }) => image.stored?.item ?? [])])
  const labelled = collection.images.flatMap((image): Sample[] => {
    const item = collection.itemOf(image)
    const { id, boxes } = item
    const label = labelOf(item)
    if (!id || label === 'unlabelled') return []
    const facts = { name: nameOf(item), isReserved: isReserved(item), isOwn: own.has(id) }
    return [{ id, image, item, label, boxes, ...facts }]
  })

  const correct = (edit: (reason: string) => Promise<void>) =>
    correction.run(() => (isReleased ? prompt.attempt(edit) : edit(beforeRelease)))
  const update = (sample: Sample, change: UpdateTestItemsRequest, onDone?: () => void) =>
    correct(async (reason) => {
      const body = { ...change, by: user.by, reason }
      const { leftOut } = await updateItems(name, [sample.item], body).finally(collection.reload)
      if (leftOut.length > 0) throw new Error(text.leftOut(leftOut.join(', ')))
      onDone?.()
    })
  return {
    samples: labelled.filter((it) =>
      it.isOwn ? it.isReserved || isForTeaching(it.item) : !onlyOwn && isForTeaching(it.item),
    ),
    own: [...own],
    /** The ids of the images that this browser has not added. */
    earlier: labelled.flatMap(({ id, isOwn }) => (isOwn ? [] : id)),
    isArriving:
      !collection.isLoaded || reading + collection.arriving > 0 || all.some(isDueForTeaching),
    correction,
    reasonDialog: prompt.dialog,
    relabel(sample: Sample, label: Label) {
      if (label !== sample.label) update(sample, actions[label].change!)
    },
    mark(sample: Sample, boxes: Box[], onDone: () => void) {
      if (correction.busy) return // a second key press must not skip an image
      if (cornersOf(boxes) === cornersOf(sample.boxes)) onDone()
      else update(sample, { setBoxes: true, boxes }, onDone)
    },
    remove: (ids: string[]) =>
      correct((reason) => removeItems(name, ids, user.by, reason).then(collection.reload)),
  }
}
