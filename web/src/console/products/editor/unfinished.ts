// Keeps a product that is not created yet on the node, so that a reload, another tab and a colleague can go on with it.
// Names and meaning: proto/assay/v1/unfinished.proto.
import { useEffect } from 'react'
import { messageOf } from '../../../api/errors.ts'
import { RefusedError, staleStatus } from '../../../api/http.ts'
import { call, longCall } from '../../../api/routes.ts'
import type { UnfinishedProduct } from '../../../wire.gen.ts'
import { forgetImages } from '../../collection/additions.ts'
import { readItems, removeItems } from '../../collection/items.ts'
import type { StationName } from '../../stations/api.ts'
import { beforeRelease } from '../../teach/api.ts'
import { toEdited, toForm, type Template } from '../try/api.ts'
import type { CheckKind } from './CheckCards.tsx'
import { historyOf, isUnsaved, store, useHistories, type Edit } from './edits.ts'

/** What a person has chosen under New product. */
export interface Beginning {
  check?: CheckKind
  /** Where the template was taken. */
  station?: StationName
}

/** An unfinished product as the node has it. */
export interface Kept {
  revision: number
  /** When it was saved, in milliseconds by the node's clock. */
  time: number
  edit: Edit
  beginning: Beginning
}

/** Whose edit of which product. See editKey. */
export interface Owner {
  key: string
  name: string
  by: string
}

/** The content of UnfinishedProduct.editorState. Another program may have saved the product without any. */
interface EditorState {
  taught?: Edit['taught']
  /** The optics of the templates, by their names. */
  optics?: Record<string, Template['optics']>
  beginning?: Beginning
}

function parseState(json: string): EditorState {
  try {
    return { ...JSON.parse(json) }
  } catch {
    return {}
  }
}

function toKept({ revision, time, edited, editorState }: UnfinishedProduct): Kept {
  const { taught = {}, optics = {}, beginning = {} } = parseState(editorState)
  const { yaml, models } = edited
  const templates = edited.templates.map(({ name, sha256 }) => ({
    name,
    sha256,
    optics: optics[name],
  }))
  const edit = { yaml, templates, models, base: 0, taught }
  return { revision, time: Date.parse(time!), edit, beginning }
}

/** Without `base`, this replaces whatever the node has. */
async function save({ name, by }: Owner, edit: Edit, beginning: Beginning, base?: number) {
  const optics = Object.fromEntries(edit.templates.map((it) => [it.name, it.optics]))
  const state: EditorState = { taught: edit.taught, optics, beginning }
  const request = { edited: toEdited(edit), editorState: JSON.stringify(state), base, by }
  const { product } = await longCall('POST /v1/unfinished-products/{name}', {
    path: { name },
    body: toForm(request, edit.templates),
  })
  return toKept(product)
}

const open = (key: string, kept: Kept) => store(key, { present: kept.edit, past: [], kept })

export async function beginProduct(owner: Owner, edit: Edit, beginning: Beginning): Promise<void> {
  open(owner.key, await save(owner, edit, beginning, 0))
}

/** Sends the present edit once. */
async function sendEdit(owner: Owner, overwrites: boolean): Promise<void> {
  const { present: sent, kept: before } = historyOf(owner.key) ?? {}
  if (!sent || !before) return
  const kept = await save(owner, sent, before.beginning, overwrites ? undefined : before.revision)
  const now = historyOf(owner.key)
  if (!now?.present) return
  // A new template is sent only once. Otherwise the edit stays the same object, so that no image is judged again.
  const templates = sent.templates.some(({ file }) => file) ? kept.edit.templates : sent.templates
  const isSwapped = templates !== sent.templates && now.present.templates === sent.templates
  store(owner.key, {
    ...now,
    present: isSwapped ? { ...now.present, templates } : now.present,
    kept: { ...kept, edit: { ...sent, templates } },
    failure: undefined,
  })
}

/** The keys of the edits that are being sent. */
const sending = new Set<string>()
/** Edits that follow each other within this time are sent together. Milliseconds. */
const typingPause = 200

/** Sends edits until the node has the latest one. It goes on if the view changes. */
export async function sendEdits(owner: Owner, overwrites = false): Promise<void> {
  const { key } = owner
  if (sending.has(key)) return
  sending.add(key)
  try {
    if (overwrites) await sendEdit(owner, true)
    while (historyOf(key)?.kept && isUnsaved(historyOf(key))) {
      await new Promise((resume) => setTimeout(resume, typingPause))
      await sendEdit(owner, false)
    }
  } catch (error) {
    const isConflict = error instanceof RefusedError && error.status === staleStatus
    const failure = { message: messageOf(error), isConflict }
    if (historyOf(key)?.present) store(key, { ...historyOf(key)!, failure })
  }
  sending.delete(key)
}

/** Ends the edit, but remembers its time, so that a list which was read earlier does not open the product again. */
const close = (key: string) => store(key, { past: [], kept: historyOf(key)?.kept })

/** Has the node forget an unfinished product. Its images stay. */
export async function finishProduct({ key, name, by }: Owner): Promise<void> {
  await call('POST /v1/unfinished-products/{name}/remove', { path: { name }, body: { by } })
  close(key)
}

/** Removes an unfinished product with its images, unless these also belong to a version or a draft of that name. */
export async function discardProduct(owner: Owner): Promise<void> {
  const { name, by } = owner
  const { revisions } = await call('GET /v1/recipes/revisions')
  const { drafts } = await call('GET /v1/drafts', { query: { page_size: 1000 } })
  const others = [...revisions, ...drafts.flatMap(({ recipes }) => recipes)]
  if (!others.some((it) => it.name === name)) {
    const ids = (await readItems(name)).map(({ id }) => id)
    await removeItems(name, ids, by, beforeRelease)
  }
  forgetImages(name)
  await finishProduct(owner)
}

/**
 * Keeps the edit of a new product and the node's copy alike. `listed` is that copy as it was last polled. The function
 * returns the history for as long as the edit belongs to an unfinished product.
 */
export function useUnfinished(owner: Owner, listed: UnfinishedProduct | undefined, isNew: boolean) {
  const { key } = owner
  const history = useHistories()[key]
  const { present, kept, failure } = history ?? {}
  useEffect(() => {
    if (!isNew) {
      // The product has been created. An edit that the node lacks stays, as an edit of an overtaken version.
      if (kept) store(key, isUnsaved(history) ? { present, past: [] } : undefined)
    } else if (isUnsaved(history)) {
      if (kept && !failure?.isConflict) void sendEdits(owner)
    } else if (listed && Date.parse(listed.time!) > (kept?.time ?? 0)) open(key, toKept(listed))
  }, [present, listed, isNew])
  return isNew && kept && present ? history : undefined
}
