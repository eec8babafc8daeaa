// The one path by which the page adds images to a product. They wait here only until they have joined its collection,
// and the upload goes on if the view changes.
import { useSyncExternalStore } from 'react'
import { messageOf } from '../../api/errors.ts'
import { lacksReason, RefusedError } from '../../api/http.ts'
import { longCall } from '../../api/routes.ts'
import type { TestItem, UpdateTestItemsRequest } from '../../wire.gen.ts'
import { folderClasses } from '../products/editor/tools/sort/classes.ts'
import { filesIn, type FrameFacts, type TestImage } from '../products/try/api.ts'
import { pathOf, selectImages, type Skipped } from '../products/try/files.ts'
import { labelFiles, type AskAboutBoxes } from '../products/try/folders.ts'
import type { Label, LabelledImage } from '../products/try/folders.ts'
import { actions, isForTeaching, isReserved, labelOf, type ActionName } from './images.ts'
import { readItems, updateItems } from './items.ts'
import { forgetUnconfirmed, unconfirmed } from './unconfirmed.ts'

export interface Addition {
  image: TestImage
  /** The label, the use and the view with which the image joins the collection. It has no id. */
  item: TestItem
  /** The image got its label before anybody had looked at it. */
  inBulk?: boolean
  /** The value of Additions.uploads once the image had joined. */
  joinedAt?: number
}

/** What a person must be told about the images that were added. */
interface Remarks {
  /** The chosen files that are no images of parts. */
  skipped: Skipped
  /** The node's sentences on the chosen folders. */
  notes: string[]
  /** Why nothing of the latest choice was added. */
  refusal?: string
  /** The node's sentence for each image that it has not taken. */
  rejected: string[]
  /** The names of the frames that did not get the label good. */
  leftOut: string[]
  /** The names of the files that the collection already had for another use. */
  otherUse: string[]
}

interface Additions extends Remarks {
  all: Addition[]
  /** Counts the choices whose folders are being read. */
  reading: number
  /** Counts the finished requests. */
  uploads: number
  isUploading?: boolean
  /** Why the upload has stopped. */
  error?: string
  /** The upload goes on only with a reason. */
  needsReason?: boolean
  /** A folder that is being read waits for this answer. See AskAboutBoxes. */
  question?: { images: number; answer(meaning?: 'parts' | 'defects'): void }
}

/** The name of the folder that is still to give an image its class. */
export const classFolders = unconfirmed<string>('folder')

/** The limits of one request. */
const maxFiles = 25
const maxFrames = 100
const maxBytes = 128 << 20

const noRemarks: Remarks = {
  skipped: {},
  notes: [],
  refusal: undefined,
  rejected: [],
  leftOut: [],
  otherUse: [],
}
const none: Additions = { ...noRemarks, all: [], reading: 0, uploads: 0 }
const byProduct = new Map<string, Additions>()
const listeners = new Set<() => void>()

export const additionsOf = (product: string) => byProduct.get(product) ?? none

function update(product: string, to: (now: Additions) => Partial<Additions>): void {
  byProduct.set(product, { ...additionsOf(product), ...to(additionsOf(product)) })
  for (const listener of listeners) listener()
}

function subscribe(listener: () => void) {
  // This listener is added only once, and stays because an upload goes on after the editor is closed.
  addEventListener('beforeunload', warnOfPendingUploads)
  listeners.add(listener)
  return () => void listeners.delete(listener)
}

export const useAdditions = (product: string) =>
  useSyncExternalStore(subscribe, () => additionsOf(product))

export const useBoxQuestion = () =>
  useSyncExternalStore(subscribe, () => [...byProduct.values()].find((it) => it.question)?.question)

function warnOfPendingUploads(event: Event) {
  const isPending = (it: Additions) => it.reading > 0 || it.isUploading || it.error
  if ([...byProduct.values()].some(isPending)) event.preventDefault()
}

/** A camera's frame joins only with a label, because it may have been taken just to try an exposure. */
export const isDue = ({ image, item, joinedAt }: Addition) =>
  !joinedAt && ('file' in image || labelOf(item) !== 'unlabelled')

const kinds = { good: 'TEST_KIND_GOOD', bad: 'TEST_KIND_DEFECT' } as const

/** The use that an image gets together with its label. A frame from the line is taught only on request. */
const defaultUse = (image: TestImage) =>
  'file' in image || image.isSetup ? ('IMAGE_USE_TEACHING' as const) : undefined

export interface AddOptions extends FrameFacts {
  /** Applies to the images of which no folder's name and no annotation says more. */
  label?: Label
  /** Replaces the default use. */
  use?: TestItem['use']
  /** Folders name the classes of a classifier, and not the labels. It has no effect together with `label`. */
  byClass?: boolean
}

function toAddition(
  image: TestImage,
  found: Partial<LabelledImage>,
  options: AddOptions,
): Addition {
  const { view = '', reference = '' } = options
  const { label, boxes = [] } = found
  const use = found.isReserved ? 'IMAGE_USE_TESTING' : options.use
  const item: Partial<TestItem> = {
    kind: label ? kinds[label] : 'TEST_KIND_UNDECIDED',
    use: use ?? (label && defaultUse(image)),
    class: found.class,
    boxes,
    partLabels: found.partLabels,
    classes: [],
    proposedClasses: [],
    view,
    reference,
  }
  return { image, item: item as TestItem, inBulk: Boolean(label) }
}

async function readChoice(chosen: TestImage[], options: AddOptions, ask: AskAboutBoxes) {
  const { label, byClass } = options
  const byFile = new Map(chosen.flatMap((it) => ('file' in it ? [[it.file, it]] : [])))
  const frames = chosen.flatMap((it) => ('file' in it ? [] : toAddition(it, { label }, options)))
  if (byClass && !label) {
    const { images, skipped } = selectImages(filesIn(chosen))
    const folders = folderClasses(images.map(pathOf))
    const files = images.map((file) => toAddition(byFile.get(file)!, {}, options))
    for (const [i, { image }] of files.entries()) classFolders.set(image, folders[i])
    return { added: [...files, ...frames], skipped, notes: [] }
  }
  const { images, skipped, notes = [] } = await labelFiles(filesIn(chosen), label, ask)
  const files = images.map((it) => toAddition(byFile.get(it.file)!, it, options))
  return { added: [...files, ...frames], skipped, notes }
}

const askAboutBoxes =
  (product: string): AskAboutBoxes =>
  (images) =>
    new Promise<Awaited<ReturnType<AskAboutBoxes>>>((answer) =>
      update(product, () => ({ question: { images, answer } })),
    ).finally(() => update(product, () => ({ question: undefined })))

/** Adds chosen files, folders or frames to a product, or to a named test set. It never fails: see Remarks. */
export async function addImages(
  product: string,
  chosen: TestImage[],
  options: AddOptions,
): Promise<Addition[]> {
  update(product, ({ reading }) => ({ reading: reading + 1, refusal: undefined }))
  const choice = readChoice(chosen, options, askAboutBoxes(product))
  const { added, ...remarks } = await choice.catch((error: unknown) => ({
    added: [],
    refusal: messageOf(error),
  }))
  update(product, ({ all, reading }) => ({
    ...remarks,
    all: [...all, ...added],
    reading: reading - 1,
    error: undefined,
  }))
  return added
}

export const clearRemarks = (product: string) => update(product, () => noRemarks)

/** Labels or removes images that have not joined the collection yet. */
export function changeImages(product: string, images: object[], action: ActionName): void {
  const { change, appliesTo } = actions[action]
  if (!change) forgetUnconfirmed((image) => images.includes(image))
  const changed = ({ item, ...rest }: Addition): Addition[] => {
    if (!change) return []
    const kind = change.use ? item.kind : kinds[action as Label]
    const use = change.use ?? item.use ?? defaultUse(rest.image)
    return [{ ...rest, item: { ...item, kind, use } as TestItem, joinedAt: undefined }]
  }
  update(product, ({ all }) => ({
    all: all.flatMap((it) => (images.includes(it.image) && appliesTo(it.item) ? changed(it) : it)),
    error: undefined,
  }))
}

/** By default this forgets all images, because a new product must not get those of an abandoned one with its name. */
export function forgetImages(
  product: string,
  isForgotten: (it: Addition) => unknown = () => true,
): void {
  const forgotten = additionsOf(product).all.filter(isForgotten)
  forgetUnconfirmed((image) => forgotten.some((it) => it.image === image))
  update(product, ({ all }) => ({
    ...noRemarks,
    all: all.filter((it) => !forgotten.includes(it)),
    error: undefined,
  }))
}

/** Images can share a request if this is the same for them. */
const batchKeyOf = ({ image, item, inBulk }: Addition) =>
  JSON.stringify([
    'file' in image && (image.serial ?? ''),
    { ...item, boxes: [], class: '', partLabels: undefined },
    inBulk,
  ])

/** The first of the images, and those that can share its request. */
function nextBatch([first, ...rest]: Addition[]): Addition[] {
  const sizeOf = ({ image }: Addition) => ('file' in image ? image.file.size : 0)
  let bytes = sizeOf(first)
  const alike = rest.filter((it) => {
    if (batchKeyOf(it) !== batchKeyOf(first)) return false
    bytes += sizeOf(it)
    return bytes <= maxBytes
  })
  return [first, ...alike].slice(0, 'file' in first.image ? maxFiles : maxFrames)
}

/** `items` has the id of each image's item, or '' if the image has not joined. */
type Sent = { items: string[] } & Partial<Remarks>

/** The name of the set, and who changes it and why. */
type Author = { name: string; by: string; reason: string }

/** Labels items that have just joined, and returns the names of those that the node has left out. */
async function labelItems(
  { name, ...author }: Author,
  ids: string[],
  change: UpdateTestItemsRequest,
) {
  if (ids.length === 0) return []
  const items = ids.map((id) => ({ id }))
  return (await updateItems(name, items, { ...change, ...author })).leftOut
}

async function sendFrames(author: Author, batch: Addition[]): Promise<Sent> {
  const [{ item, inBulk }] = batch
  const items = batch.flatMap(({ image }) => ('result' in image ? image.result : []))
  await longCall('POST /v1/collections/{recipe}/collect', {
    path: { recipe: author.name },
    body: { results: items, by: author.by },
  })
  const label = labelOf(item)
  const truth = label === 'unlabelled' ? undefined : actions[label].change!.truth
  // A label alone must not move a frame that already has a label or a use, for example from an operator's decision.
  const stored = isForTeaching(item) ? await readItems(author.name) : []
  const keeping = stored
    .filter((it) => items.includes(it.id) && (labelOf(it) !== 'unlabelled' || isReserved(it)))
    .map(({ id }) => id)
  const others = items.filter((id) => !keeping.includes(id))
  const leftOut = [
    ...(await labelItems(author, keeping, { truth, inBulk })),
    ...(await labelItems(author, others, { truth, use: item.use, inBulk })),
  ]
  return { items, leftOut }
}

async function sendFiles({ name, ...author }: Author, batch: Addition[]): Promise<Sent> {
  const [{ item }] = batch
  const { view, reference } = item
  const body = new FormData()
  for (const [key, value] of Object.entries({ view, reference, ...author })) body.set(key, value)
  // The images of a named test set have no use.
  if (item.use && !name.includes(':')) body.set('use', isForTeaching(item) ? 'teaching' : 'testing')
  body.set('keep_uses', 'true')
  const label = labelOf(item)
  for (const { image, item: own } of batch) {
    if (!('file' in image)) continue
    if (image.serial) body.set('serial', image.serial)
    if (label === 'bad') body.append('next', JSON.stringify({ class: own.class, boxes: own.boxes }))
    body.append(label === 'bad' ? 'defect' : label, image.file)
  }
  return (await longCall('POST /v1/testsets/{name}/files', { path: { name }, body })).addition!
}

async function send(author: Author, batch: Addition[]): Promise<Sent> {
  const sent = await ('file' in batch[0].image ? sendFiles : sendFrames)(author, batch)
  // A request with the boxes of parts may name only one item.
  for (const [i, { item }] of batch.entries()) {
    const { partLabels } = item
    if (partLabels && sent.items[i]) await labelItems(author, [sent.items[i]], { partLabels })
  }
  return sent
}

/** A refusal is final, so its images must not hold up the queue. Any other error is thrown again. */
function asRejected(batch: Addition[], error: unknown): Sent {
  if (!(error instanceof RefusedError) || lacksReason(error)) throw error
  const nameOf = (image: TestImage) =>
    'file' in image ? image.file.name : (image.name ?? image.result)
  return { items: [], rejected: batch.map(({ image }) => `${nameOf(image)}: ${messageOf(error)}`) }
}

export type Selector = (addition: Addition, index: number, all: Addition[]) => boolean

/** Whether an image is due, and can join even if the node has neither the product nor a draft of it. */
export const isDueForTeaching: Selector = (it, _, all) =>
  isDue(it) &&
  (isForTeaching(it.item) || (isReserved(it.item) && all.some(({ item }) => isForTeaching(item))))

/**
 * The node accepts a new product's reserved images only after its images for teaching. Bad images go first, because an
 * image that was chosen with both labels keeps the first.
 */
const rankOf = ({ item }: Addition) =>
  2 * Number(isReserved(item)) - Number(labelOf(item) === 'bad')

/** Sends the images that are due. */
export async function uploadImages(
  name: string,
  by: string,
  isSent: Selector = isDue,
  reason = '',
): Promise<void> {
  if (additionsOf(name).isUploading) return
  update(name, () => ({ isUploading: true, error: undefined }))
  try {
    while (additionsOf(name).all.some(isSent)) {
      const due = additionsOf(name).all.filter(isSent)
      const batch = nextBatch(due.sort((a, b) => rankOf(a) - rankOf(b)))
      const sent = await send({ name, by, reason }, batch).catch((it) => asRejected(batch, it))
      const { items, rejected = [], leftOut = [], otherUse = [] } = sent
      for (const [i, { image }] of batch.entries()) {
        // The image stays the same object, so that it keeps its verdict and stays selected.
        if (items[i]) image.stored = { testSet: name, item: items[i] }
      }
      forgetUnconfirmed((image) => !image.stored && batch.some((it) => it.image === image))
      update(name, (now) => ({
        all: now.all.flatMap((it) => {
          if (!batch.includes(it)) return it
          return it.image.stored ? { ...it, joinedAt: now.uploads + 1 } : []
        }),
        uploads: now.uploads + 1,
        rejected: [...now.rejected, ...rejected],
        leftOut: [...now.leftOut, ...leftOut],
        otherUse: [...now.otherUse, ...otherUse],
      }))
    }
  } catch (error) {
    update(name, () => ({ error: messageOf(error), needsReason: lacksReason(error) }))
  }
  update(name, () => ({ isUploading: false }))
}
