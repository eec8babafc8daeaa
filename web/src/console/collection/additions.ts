// The images that this browser tab has added to a product's filmstrip. They wait here until the node knows the product or
// must teach from them, and then join its collection. Like the unsaved edits, they outlast every view.
import { useSyncExternalStore } from 'react'
import { RefusedError } from '../../api/http.ts'
import { longCall } from '../../api/routes.ts'
import type { ClassLabel, TestItem, UpdateTestItemsRequest } from '../../wire.gen.ts'
import type { FrameFacts, TestImage } from '../products/try/api.ts'
import { actions, isForTeaching, labelOf, type ActionName } from './images.ts'

export interface Addition {
  image: TestImage
  /** The label, the use and the view with which the image joins the collection. It has no id. */
  item: TestItem
  /** The recipe as it was when the item got its classes. */
  yaml?: string
  /** Gives the image its boxes once it has joined. */
  change?: UpdateTestItemsRequest
  /** The value of Additions.uploads once the image had joined. */
  joinedAt?: number
}

interface Additions {
  all: Addition[]
  /** Counts the finished requests. */
  uploads: number
  isUploading?: boolean
  /** Why the upload has stopped. */
  error?: string
  /** The node's sentence for each file that it has left out. */
  rejected: string[]
}

/** The limits of one request. */
export const maxFiles = 25
export const maxBytes = 128 << 20

const none: Additions = { all: [], uploads: 0, rejected: [] }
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

function warnOfPendingUploads(event: Event) {
  if ([...byProduct.values()].some((it) => it.isUploading || it.error)) event.preventDefault()
}

/** A camera's frame joins only with a label, because it may have been taken just to try an exposure. */
export const isDue = ({ image, item, change, joinedAt }: Addition) =>
  !joinedAt &&
  ('file' in image || Boolean(change) || labelOf(item) !== 'unlabelled' || item.classes.length > 0)

export function addImages(product: string, images: TestImage[], facts: FrameFacts): void {
  const { view = '', reference = '' } = facts
  const item: Partial<TestItem> = {
    kind: 'TEST_KIND_UNDECIDED',
    boxes: [],
    classes: [],
    proposedClasses: [],
    view,
    reference,
  }
  const added = images.map((image) => ({ image, item: item as TestItem }))
  update(product, ({ all }) => ({ all: [...all, ...added], rejected: [], error: undefined }))
}

/** Labels or removes images that have not joined the collection yet. */
export function changeImages(product: string, images: object[], action: ActionName): void {
  const { change, appliesTo } = actions[action]
  const kind = action === 'bad' ? 'TEST_KIND_DEFECT' : 'TEST_KIND_GOOD'
  const changed = ({ item, ...rest }: Addition): Addition[] => {
    if (!change) return []
    const labelled = change.use ? { ...item, use: change.use } : ({ ...item, kind } as TestItem)
    return [{ ...rest, item: labelled, joinedAt: undefined }]
  }
  update(product, ({ all }) => ({
    all: all.flatMap((it) => (images.includes(it.image) && appliesTo(it.item) ? changed(it) : it)),
    error: undefined,
  }))
}

/** The defect class of an image that a region's class has made bad. */
const wrongClass = 'wrong_class'

/** Whether an image is bad, whatever its classes are. */
export const hasOtherFault = (item: TestItem) =>
  labelOf(item) === 'bad' && item.class !== wrongClass

/** Gives classes to an image that has not joined the collection yet. Its label follows as in testset.WithClasses. */
export function setClasses(
  product: string,
  image: object,
  classes: ClassLabel[],
  coverAllChecks: boolean,
  yaml: string,
): void {
  const labelFor = (item: TestItem): Partial<TestItem> => {
    if (hasOtherFault(item)) return {}
    if (classes.some((it) => it.fails)) return { kind: 'TEST_KIND_DEFECT', class: wrongClass }
    const isGood = coverAllChecks || labelOf(item) === 'good'
    return { kind: isGood ? 'TEST_KIND_GOOD' : 'TEST_KIND_UNDECIDED', class: '' }
  }
  const changed = ({ item, ...rest }: Addition): Addition => ({
    ...rest,
    yaml,
    item: { ...item, classes, ...labelFor(item), use: item.use ?? 'IMAGE_USE_TEACHING' },
  })
  update(product, ({ all }) => ({ all: all.map((it) => (it.image === image ? changed(it) : it)) }))
}

/** Gives boxes to an image that has not joined the collection yet. `labels` is what `change` will make of its item. */
export function setLabels(
  product: string,
  image: object,
  labels: Partial<TestItem>,
  change: UpdateTestItemsRequest,
): void {
  // The label and the use follow from the item, which a person may still change in the filmstrip.
  const { partLabels, boxes, setBoxes } = change
  const changed = (it: Addition): Addition => ({
    ...it,
    item: { ...it.item, ...labels },
    change: { ...it.change, ...(setBoxes ? { boxes, setBoxes } : { partLabels }) },
  })
  update(product, ({ all }) => ({ all: all.map((it) => (it.image === image ? changed(it) : it)) }))
}

/** The classes as a request states them. */
const numbersOf = (classes: ClassLabel[]) => ({
  classes: Object.fromEntries(classes.flatMap((it) => (it.object ? [] : [[it.region, it.number]]))),
  objectClasses: classes
    .filter(({ object }) => object)
    .map(({ region, crop, number }) => ({ region, box: crop!, number })),
})

/** A new product must not get the images of an abandoned one with the same name. */
export const forgetImages = (product: string) => update(product, () => ({ all: [], rejected: [] }))

/** The first of the images, and the files that can share its request. */
function nextBatch([first, ...rest]: Addition[]): Addition[] {
  // A request with the boxes or classes of objects may name only one item.
  if (!('file' in first.image) || first.change || first.item.classes.some((it) => it.object)) {
    return [first]
  }
  let bytes = first.image.file.size
  const alike = rest.filter(({ image, item }) => {
    if (!('file' in image) || JSON.stringify(item) !== JSON.stringify(first.item)) return false
    bytes += image.file.size
    return bytes <= maxBytes
  })
  return [first, ...alike].slice(0, maxFiles)
}

async function send(name: string, batch: Addition[], by: string) {
  const [{ item, yaml, change }] = batch
  const added = await sendImages(name, batch, by)
  const items = added.items.filter(Boolean)
  if ((item.classes.length === 0 && !change) || items.length === 0) return added
  const { leftOut } = await longCall('POST /v1/testsets/{name}/items/update', {
    path: { name },
    body: { items, ...numbersOf(item.classes), ...change, yaml, by },
  })
  return { items: added.items, rejected: [...added.rejected, ...leftOut] }
}

async function sendImages(name: string, batch: Addition[], by: string) {
  const [{ image, item }] = batch
  // The node must see that it is the class which makes such an image bad.
  const label = item.class === wrongClass ? 'unlabelled' : labelOf(item)
  if ('result' in image) {
    const items = [image.result]
    await longCall('POST /v1/collections/{recipe}/collect', {
      path: { recipe: name },
      body: { results: items, by },
    })
    const body = { items, ...(label !== 'unlabelled' && actions[label].change), use: item.use, by }
    const { leftOut } = await longCall('POST /v1/testsets/{name}/items/update', {
      path: { name },
      body,
    })
    return { items, rejected: leftOut }
  }
  const body = new FormData()
  const { view, reference } = item
  for (const [field, value] of Object.entries({ view, reference, by })) body.set(field, value)
  if (item.use) body.set('use', isForTeaching(item) ? 'teaching' : 'testing')
  for (const it of batch) {
    if ('file' in it.image) body.append(label === 'bad' ? 'defect' : label, it.image.file)
  }
  return (await longCall('POST /v1/testsets/{name}/files', { path: { name }, body })).addition!
}

/** A refusal is final, so its images must not hold up the queue. Any other error is thrown again. */
function asRejected(batch: Addition[], error: unknown): { items: string[]; rejected: string[] } {
  if (!(error instanceof RefusedError)) throw error
  const nameOf = (image: TestImage) =>
    'file' in image ? image.file.name : (image.name ?? image.result)
  return { items: [], rejected: batch.map(({ image }) => `${nameOf(image)}: ${error.message}`) }
}

/** Whether an image is due, and can join even if the node has neither the product nor a draft of it. */
export const isDueForTeaching = (it: Addition) => isDue(it) && isForTeaching(it.item)

/** Sends the images that are due. */
export async function uploadImages(product: string, by: string, isSent = isDue): Promise<void> {
  if (additionsOf(product).isUploading) return
  update(product, () => ({ isUploading: true, error: undefined }))
  try {
    while (additionsOf(product).all.some(isSent)) {
      const batch = nextBatch(additionsOf(product).all.filter(isSent))
      const { items, rejected } = await send(product, batch, by).catch((error) =>
        asRejected(batch, error),
      )
      for (const [i, { image }] of batch.entries()) {
        // The image stays the same object, so that it keeps its verdict and stays selected.
        if (items[i]) image.stored = { testSet: product, item: items[i] }
      }
      update(product, (now) => ({
        all: now.all.flatMap((it) => {
          if (!batch.includes(it)) return it
          return it.image.stored ? { ...it, joinedAt: now.uploads + 1 } : []
        }),
        uploads: now.uploads + 1,
        rejected: [...now.rejected, ...rejected],
      }))
    }
  } catch (error) {
    update(product, () => ({ error: (error as Error).message }))
  }
  update(product, () => ({ isUploading: false }))
}
