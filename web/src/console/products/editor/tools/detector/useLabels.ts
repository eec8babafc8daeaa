// The boxes of the collection's images: those that are confirmed, those that a person is editing, and the proposals.
import { useMemo, useState } from 'react'
import { foundScore } from '../../../../../viewer/detectedParts.ts'
import { longCall } from '../../../../../api/routes.ts'
import type { Size } from '../../../../../viewer/geometry.ts'
import type { TestItem, UpdateTestItemsRequest } from '../../../../../wire.gen.ts'
import { setLabels } from '../../../../collection/additions.ts'
import { isForTeaching } from '../../../../collection/images.ts'
import { tryImage, type StripImage } from '../../../try/api.ts'
import { decodeImage } from '../../../try/formats.ts'
import { fetchImage } from '../../../try/Stage.tsx'
import { maxViewWidth, sourceOf } from '../../../try/TryResult.tsx'
import { useAnswer } from '../../../try/useAnswer.ts'
import { useEditing, type Editing } from '../../context.ts'
import { findersAlone } from '../../objects/find.ts'
import { toolOf } from '../../objects/rules.ts'
import { factsOf, modelOf, shapesOf } from '../../recipe.ts'
import { confirmedBoxes, firstClass, maxBoxes } from './boxes.ts'
import type { Labelled, Use } from './boxes.ts'

/** The boxes of an image as a person has edited them. */
interface Sheet {
  boxes: Labelled[]
  /** The earlier states, for Undo. */
  past: Labelled[][]
  /** Is set once the boxes are confirmed. The sheet then applies only until this item has been read again. */
  confirmedOn?: TestItem
}

/** These outlast the dialog, so that closing it loses no box. */
const sheets = {
  parts: new WeakMap<StripImage, Sheet>(),
  defects: new WeakMap<StripImage, Sheet>(),
}

/** What a request and an item say of confirmed boxes. */
function labelsFor(use: Use, boxes: Labelled[]) {
  const teaching = { use: 'IMAGE_USE_TEACHING' } as const
  if (use !== 'defects') {
    const labels = { ...teaching, partLabels: { boxes } }
    return { change: labels, item: labels }
  }
  const marks = { ...teaching, boxes: boxes.map(({ box }) => box) }
  const isBad = boxes.length > 0
  return {
    change: { ...marks, setBoxes: true, truth: isBad ? 'TRUTH_DEFECTIVE' : 'TRUTH_GOOD' },
    item: { ...marks, kind: isBad ? 'TEST_KIND_DEFECT' : 'TEST_KIND_GOOD' },
  } satisfies { change: UpdateTestItemsRequest; item: Partial<TestItem> }
}

export function useLabels(use: Use) {
  const { name, collection } = useEditing()
  const own = sheets[use === 'defects' ? 'defects' : 'parts']
  const [, setEdits] = useState(0)
  /** Counts the confirmations, so that a result can tell whether it is still current. */
  const [confirmations, setConfirmations] = useState(0)
  const images = collection.images.filter((it) => collection.itemOf(it).use !== 'IMAGE_USE_TESTING')
  const sheetOf = (image: StripImage) => {
    const sheet = own.get(image)
    const isStale = sheet?.confirmedOn && sheet.confirmedOn !== collection.itemOf(image)
    return isStale && isForTeaching(collection.itemOf(image)) ? undefined : sheet
  }
  const set = (image: StripImage, sheet: Sheet) => {
    own.set(image, sheet)
    setEdits((n) => n + 1)
  }
  /** Undefined for an image that nobody has marked yet. */
  const boxesOf = (image: StripImage) =>
    sheetOf(image)?.boxes ?? confirmedBoxes(collection.itemOf(image), use)
  const isConfirmed = (image: StripImage) => {
    const sheet = sheetOf(image)
    if (sheet) return Boolean(sheet.confirmedOn)
    return isForTeaching(collection.itemOf(image)) && Boolean(boxesOf(image))
  }
  const confirm = async (image: StripImage, boxes: Labelled[], reason: string) => {
    const item = collection.itemOf(image)
    const id = item.id || image.stored?.item
    const labels = labelsFor(use, boxes)
    if (id) {
      const body = { ...labels.change, items: [id], by: collection.user.by, reason }
      const path = { name }
      const { leftOut } = await longCall('POST /v1/testsets/{name}/items/update', { path, body })
      if (leftOut.length > 0) return false
      collection.reload()
    } else setLabels(name, image, labels.item, labels.change)
    set(image, { boxes, past: [], confirmedOn: item })
    setConfirmations((n) => n + 1)
    return true
  }
  return {
    ...{ images, boxesOf, isConfirmed, confirm, confirmations },
    confirmed: images.filter(isConfirmed),
    /** The images whose edits nobody has confirmed. */
    edited: images.filter((it) => sheetOf(it) && !isConfirmed(it)),
    /** `before` has the boxes that are shown, which may be proposals. */
    edit: (image: StripImage, before: Labelled[], boxes: Labelled[]) =>
      set(image, { boxes, past: [...(sheetOf(image)?.past ?? []), before] }),
    canUndo: (image: StripImage) => Boolean(sheetOf(image)?.past.length),
    undo(image: StripImage) {
      const { past = [] } = sheetOf(image) ?? {}
      if (past.length > 0) set(image, { boxes: past.at(-1)!, past: past.slice(0, -1) })
    },
  }
}

export type Labels = ReturnType<typeof useLabels>

/** The pixels of an image, and the size of its original. */
export function usePicture(image?: StripImage) {
  const { template } = useEditing()
  const load = async (signal: AbortSignal) => {
    const source = sourceOf(image!)
    const blob = typeof source === 'string' ? await fetchImage(source, signal) : source
    const bitmap = await decodeImage(blob)
    const size: Size = (bitmap.width === maxViewWidth && template.bitmap) || bitmap
    return { bitmap, size }
  }
  const { value, pending, error } = useAnswer(useMemo(() => image && load, [image]))
  return { picture: pending ? undefined : value, error }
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
