// A model is taught only from a product's collection, so the samples of a form join it before each teaching.
import { call, longCall } from '../../api/routes.ts'
import type { Work } from '../../ui/hooks.ts'
import type { Box, TestItem, UpdateTestItemsRequest } from '../../wire.gen.ts'
import { maxBytes, maxFiles } from '../collection/additions.ts'
import { appendFile } from '../collection/files.ts'
import { labelOf } from '../collection/images.ts'
import { readSet } from '../collection/useCollection.ts'
import type { Sample } from './samples.ts'

/** What a form knows of its samples in the collection. */
export interface Joined {
  /** The id of each sample's item, by the sample's id. */
  items: Record<number, string>
  /** The items that the collection did not have before. The form may change and remove these without asking why. */
  own: string[]
}

/** The collection, and what an added file shows. */
export interface Target {
  name: string
  by: string
  view?: string
  reference?: string
}

/** For the audit log. */
const reason = 'corrected in the form for teaching'
/** The node collects at most so many results in one request. */
const maxResults = 100

export async function readItems(name: string): Promise<Map<string, TestItem>> {
  return new Map((await readSet(name)).entries.map(({ item }) => [item.id, item]))
}

const sizeOf = ({ source }: Sample) => (source instanceof File ? source.size : 0)

/** The first of the samples, and those that can share its request. */
function nextBatch([first, ...rest]: Sample[]): Sample[] {
  const isFile = first.source instanceof File
  let bytes = sizeOf(first)
  const alike = rest.filter((it) => {
    if (it.source instanceof File !== isFile || it.serial !== first.serial) return false
    if (!it.isReserved !== !first.isReserved) return false
    bytes += sizeOf(it)
    return bytes <= maxBytes
  })
  return [first, ...alike].slice(0, isFile ? maxFiles : maxResults)
}

/** Adds samples, and returns the ids of their items. */
async function add({ name, ...facts }: Target, batch: Sample[], work: Work): Promise<string[]> {
  const results = batch.flatMap(({ source }) => (source instanceof File ? [] : source))
  if (results.length > 0) {
    await longCall('POST /v1/collections/{recipe}/collect', {
      path: { recipe: name },
      body: { results, by: facts.by },
      signal: work.signal,
    })
    return results
  }
  const body = new FormData()
  const fields = {
    ...facts,
    use: batch[0].isReserved ? 'testing' : 'teaching',
    serial: batch[0].serial,
  }
  for (const [field, value] of Object.entries(fields)) if (value) body.set(field, value)
  for (const sample of batch) appendFile(body, sample.source as File, sample)
  const { addition } = await longCall('POST /v1/testsets/{name}/files', {
    path: { name },
    body,
    ...work,
  })
  const { items, rejected } = addition!
  if (items.includes('')) throw new Error(rejected.join(' '))
  return items
}

const cornersOf = (boxes: Box[]) => boxes.map(({ x1, y1, x2, y2 }) => [x1, y1, x2, y2]).join()

/** What must change so that an item agrees with its sample. */
function changeOf(item: TestItem, { label, boxes, isReserved }: Sample, isOwn: boolean) {
  const change: Partial<UpdateTestItemsRequest> = {}
  if (labelOf(item) !== label) change.truth = label === 'bad' ? 'TRUTH_DEFECTIVE' : 'TRUTH_GOOD'
  if (!item.use || item.use === 'IMAGE_USE_UNSPECIFIED') {
    change.use = isReserved ? 'IMAGE_USE_TESTING' : 'IMAGE_USE_TEACHING'
  }
  // A sample without boxes leaves those that an operator or another engineer has drawn.
  const hasBoxes = label === 'bad' && (boxes.length > 0 || (isOwn && !item.result))
  if (hasBoxes && cornersOf(boxes) !== cornersOf(item.boxes)) {
    Object.assign(change, { setBoxes: true, boxes })
  }
  return Object.keys(change).length > 0 ? { ...change, reason: isOwn ? reason : '' } : undefined
}

/** Removes items from the collection, as far as it still has them. */
export async function removeItems({ name, by }: Target, ids: string[]): Promise<void> {
  if (ids.length === 0) return
  const stored = await readItems(name)
  const items = ids.filter((id) => stored.has(id))
  if (items.length === 0) return
  await call('POST /v1/testsets/{name}/items/remove', {
    path: { name },
    body: { items, by, reason },
  })
}

/**
 * Makes the collection agree with the selected samples of a form. It adds the new ones, corrects labels and boxes, and
 * removes the form's own items that are no longer selected. It records each step in `joined` and then calls `onStep`.
 * The result names the parts that could not be labelled good, because an operator has judged them bad.
 */
export async function joinSamples(
  target: Target,
  selected: Sample[],
  joined: Joined,
  { signal, onUpload }: Work,
  onStep: () => void,
): Promise<string[]> {
  const { name, by } = target
  let stored = await readItems(name)
  // The node accepts a new product's reserved images only after its images for teaching.
  const missing = selected
    .filter(({ id }) => !stored.has(joined.items[id]))
    .sort((a, b) => Number(!!a.isReserved) - Number(!!b.isReserved))
  for (let rest = missing; rest.length > 0;) {
    const batch = nextBatch(rest)
    const done = missing.length - rest.length
    const onShare = (share: number) => onUpload((done + share * batch.length) / missing.length)
    const ids = await add(target, batch, { signal, onUpload: onShare })
    for (const [i, { id }] of batch.entries()) joined.items[id] = ids[i]
    joined.own = [...new Set([...joined.own, ...ids.filter((id) => !stored.has(id))])]
    onStep()
    rest = rest.filter((it) => !batch.includes(it))
  }
  if (missing.length > 0) stored = await readItems(name)

  // Two files with the same bytes are one item, which is bad if either of them is.
  const badLast = selected.toSorted((a, b) => Number(a.label === 'bad') - Number(b.label === 'bad'))
  const wanted = new Map(badLast.map((sample) => [joined.items[sample.id], sample]))
  const changes = new Map<string, string[]>()
  for (const [id, sample] of wanted) {
    const change = JSON.stringify(changeOf(stored.get(id)!, sample, joined.own.includes(id)))
    if (change) changes.set(change, [...(changes.get(change) ?? []), id])
  }
  const judgedBad: string[] = []
  for (const [change, items] of changes) {
    const body: UpdateTestItemsRequest = { ...JSON.parse(change), items, by }
    const path = { name }
    const done = await longCall('POST /v1/testsets/{name}/items/update', { path, body, signal })
    judgedBad.push(...done.leftOut)
  }
  await removeItems(
    target,
    joined.own.filter((id) => !wanted.has(id)),
  )
  joined.own = joined.own.filter((id) => wanted.has(id))
  onStep()
  return judgedBad
}
