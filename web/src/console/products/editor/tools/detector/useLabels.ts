// The boxes of the collection's images: those that are confirmed, those that a person is editing, and the proposals.
import { useMemo, useState } from 'react'
import { fetchBlob } from '../../../../../api/http.ts'
import { foundScore } from '../../../../../viewer/detectedParts.ts'
import type { Size } from '../../../../../viewer/geometry.ts'
import type { UpdateTestItemsRequest } from '../../../../../wire.gen.ts'
import { isForTeaching } from '../../../../collection/images.ts'
import { updateItems } from '../../../../collection/items.ts'
import { unconfirmed } from '../../../../collection/unconfirmed.ts'
import { tryImage, type StripImage } from '../../../try/api.ts'
import { decodeImage } from '../../../try/formats.ts'
import { maxViewWidth, sourceOf } from '../../../try/TryResult.tsx'
import { useAnswer } from '../../../try/useAnswer.ts'
import { useEditing, type Editing } from '../../context.ts'
import { findersAlone } from '../../objects/find.ts'
import { toolOf } from '../../objects/rules.ts'
import { factsOf, modelOf, shapesOf } from '../../recipe.ts'
import { statedSize } from '../../useTemplate.ts'
import { confirmedBoxes, firstClass, maxBoxes } from './boxes.ts'
import type { Labelled, Use } from './boxes.ts'

/** The boxes of an image as a person has edited them. */
interface Sheet {
  boxes: Labelled[]
  /** The confirmed boxes that the person saw when the edit began, if there were any. */
  over?: Labelled[]
}

const sheets = { parts: unconfirmed<Sheet>('parts'), defects: unconfirmed<Sheet>('defects') }

/** The earlier boxes of each image, for Undo. */
const pasts = {
  parts: new WeakMap<StripImage, Labelled[][]>(),
  defects: new WeakMap<StripImage, Labelled[][]>(),
}

const areEqual = (a?: Labelled[], b?: Labelled[]) => {
  const flat = (all?: Labelled[]) =>
    all?.map(({ box, class: name }) => [box.x1, box.y1, box.x2, box.y2, name])
  return JSON.stringify(flat(a)) === JSON.stringify(flat(b))
}

/** The request that confirms boxes. */
function changeFor(use: Use, boxes: Labelled[]): UpdateTestItemsRequest {
  const teaching = { use: 'IMAGE_USE_TEACHING' } as const
  if (use !== 'defects') return { ...teaching, partLabels: { boxes } }
  const truth = boxes.length > 0 ? 'TRUTH_DEFECTIVE' : 'TRUTH_GOOD'
  return { ...teaching, setBoxes: true, boxes: boxes.map(({ box }) => box), truth }
}

export function useLabels(use: Use) {
  const { name, collection } = useEditing()
  const kind = use === 'defects' ? 'defects' : 'parts'
  const own = sheets[kind]
  const [, setEdits] = useState(0)
  const images = collection.images.filter((it) => collection.itemOf(it).use !== 'IMAGE_USE_TESTING')
  const storedOf = (image: StripImage) => confirmedBoxes(collection.itemOf(image), use)
  /** A sheet applies only for as long as the node has the boxes from which it began. */
  const sheetOf = (image: StripImage) =>
    areEqual(own.get(image)?.over, storedOf(image)) ? own.get(image) : undefined
  /** Whether somebody else has confirmed other boxes since the edit began. Those are then shown instead. */
  const isOvertaken = (image: StripImage) =>
    Boolean(own.get(image)) && !sheetOf(image) && !areEqual(own.get(image)!.boxes, storedOf(image))
  const pastOf = (image: StripImage) => {
    const past = pasts[kind].get(image) ?? []
    return isOvertaken(image) ? [...past, own.get(image)!.boxes] : past
  }
  const set = (image: StripImage, boxes: Labelled[] | undefined, past: Labelled[][]) => {
    const over = storedOf(image)
    own.set(image, boxes && !areEqual(boxes, over) ? { boxes, over } : undefined)
    pasts[kind].set(image, past)
    setEdits((n) => n + 1)
  }
  /** Undefined for an image that nobody has marked yet. */
  const boxesOf = (image: StripImage) => sheetOf(image)?.boxes ?? storedOf(image)
  const isConfirmed = (image: StripImage) =>
    !sheetOf(image) && isForTeaching(collection.itemOf(image)) && Boolean(storedOf(image))
  /** Returns false if the node has left the image out. */
  const send = async (image: StripImage, change: UpdateTestItemsRequest, reason: string) => {
    const body = { ...change, by: collection.user.by, reason }
    const item = await collection.join(image)
    const { leftOut } = await updateItems(name, [item], body).finally(collection.reload)
    if (leftOut.length === 0) set(image, undefined, [])
    return leftOut.length === 0
  }
  return {
    ...{ images, boxesOf, isConfirmed, isOvertaken },
    confirmed: images.filter(isConfirmed),
    /** The images whose edits nobody has confirmed. */
    edited: images.filter(sheetOf),
    confirm(image: StripImage, boxes: Labelled[], reason: string) {
      set(image, boxes, pastOf(image)) // If the request fails, the boxes stay as an edit.
      return send(image, changeFor(use, boxes), reason)
    },
    /** Whether the last thing to undo is the image's confirmation. A label good or bad cannot be taken back. */
    canWithdraw: (image: StripImage) =>
      use !== 'defects' && isConfirmed(image) && pastOf(image).length === 0,
    /** Takes the confirmation back, and keeps the boxes as an edit. */
    async withdraw(image: StripImage, reason: string) {
      const boxes = storedOf(image)!
      await send(image, { clearPartLabels: true }, reason)
      own.set(image, boxes.length > 0 ? { boxes } : undefined)
    },
    /** `before` has the boxes that are shown, which may be proposals. */
    edit: (image: StripImage, before: Labelled[], boxes: Labelled[]) =>
      set(image, boxes, [...pastOf(image), before]),
    canUndo: (image: StripImage) => pastOf(image).length > 0,
    undo(image: StripImage) {
      const past = pastOf(image)
      if (past.length > 0) set(image, past.at(-1), past.slice(0, -1))
    },
    /** Forgets the edits that no longer apply. */
    dropOvertaken: () => images.filter((it) => !sheetOf(it)).forEach((it) => own.set(it)),
  }
}

export type Labels = ReturnType<typeof useLabels>

/** The pixels of an image, and the size of its original. `expected` is the product's size, if the image has another. */
export function usePicture(image?: StripImage) {
  const { recipe, template } = useEditing()
  const load = async (signal: AbortSignal) => {
    const source = sourceOf(image!)
    const blob = typeof source === 'string' ? await fetchBlob(source, signal) : source
    return decodeImage(blob)
  }
  const { value: bitmap, pending, error } = useAnswer(useMemo(() => image && load, [image]))
  if (pending || !bitmap) return { error }
  const stated = statedSize(recipe, template.key)
  const original = stated ?? template.bitmap ?? bitmap
  // The node shrinks a wide image for the page, so only its shape can be compared.
  const shrunkHeight = (original.height * maxViewWidth) / original.width
  const isShrunk = bitmap.width === maxViewWidth && Math.abs(bitmap.height - shrunkHeight) <= 1
  const size: Size = isShrunk ? original : bitmap
  const fits = !stated || (size.width === stated.width && size.height === stated.height)
  return { picture: { bitmap, size }, expected: fits ? undefined : stated, error }
}

/** A recipe that has only a detector, and that keeps all its boxes. */
function detectorAlone({ recipe }: Editing, tool: string, use: Use) {
  const regions = shapesOf(recipe).filter((it) => tool && toolOf(recipe, it) === tool)
  const alone = JSON.parse(findersAlone(recipe, regions))
  const rules = { model: modelOf(recipe, tool), classes: { '*': { ignore: true } } }
  const checks = tool ? { tools: { [tool]: rules } } : { ...rules, tools: undefined }
  return JSON.stringify({ ...alone, ...checks, max_candidates: maxBoxes(use) })
}

/** The boxes that the taught detector finds in an image. Without an image, there are none. */
export function useProposals(tool: string, use: Use, image?: StripImage) {
  const editing = useEditing()
  const { recipe, edit, template } = editing
  const models = edit.models.filter((it) => it.startsWith(`${modelOf(recipe, tool)}@`))
  const ask = async (signal: AbortSignal): Promise<Labelled[]> => {
    const subject = { yaml: detectorAlone(editing, tool, use), templates: edit.templates, models }
    const { judgement } = await tryImage(subject, image!, signal, factsOf(recipe, template.key))
    return judgement.defects
      .filter(({ score, box }) => box && score >= foundScore)
      .map((it) => ({ box: it.box!, class: use === 'defects' ? firstClass(use) : it.class }))
  }
  const versions = models.join()
  const { value, pending, error } = useAnswer(useMemo(() => image && ask, [image, versions]))
  return { proposals: pending ? undefined : value, pending, error }
}
