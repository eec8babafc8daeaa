import { useMemo, useState } from 'react'
import { longCall } from '../../api/routes.ts'
import { usePolled } from '../../ui/hooks.ts'
import type { TestItem } from '../../wire.gen.ts'
import type { FrameFacts, StoredImage, StripImage, TestImage } from '../products/try/api.ts'
import type { User } from '../versions/api.ts'
import { addImages, additionsOf, isDue, useAdditions, type AddOptions } from './additions.ts'
import { hasImage, labelOf, nameOf } from './images.ts'
import { readItems, type ShownItem } from './items.ts'

/** Milliseconds. */
const pollInterval = 15_000

const collator = new Intl.Collator('en', { numeric: true })

/** One object for each image of a collection, because the filmstrip keeps verdicts by the object. */
const storedImages = new Map<string, StoredImage>()

function storedImage(testSet: string, item: TestItem): StoredImage {
  const key = `${testSet} ${item.id}`
  if (!storedImages.has(key)) {
    const stored = { testSet, item: item.id }
    storedImages.set(key, { stored, name: nameOf(item), isRecorded: !!item.result })
  }
  return storedImages.get(key)!
}

/** Returns the array of an earlier render for as long as it has the same elements. */
function useSameArray<T>(now: T[]): T[] {
  const [last, setLast] = useState(now)
  if (last.length === now.length && last.every((it, i) => it === now[i])) return last
  setLast(now)
  return now
}

/** Numbers the reads of collections in the order in which they begin. */
let reads = 0

/** The items of a collection. They are polled, and `reload` returns once it has read them again. */
function useItems(name: string, { canChange }: User) {
  const load = async () => ({
    order: ++reads,
    uploads: additionsOf(name).uploads,
    items: canChange ? await readItems(name) : [],
  })
  const polled = usePolled(load, pollInterval, `${name} ${canChange} ${useAdditions(name).uploads}`)
  const [reread, setReread] = useState<typeof polled.value>()
  const later = (a: typeof reread, b: typeof reread) => (a && a.order > (b?.order ?? 0) ? a : b)
  return {
    value: later(polled.value, reread),
    error: polled.error,
    // If this read fails, the next poll shows the error.
    reload: () =>
      load().then(
        (read) => setReread((last) => later(last, read)),
        () => {},
      ),
  }
}

interface Options {
  name: string
  user: User
  /** What an added file shows. */
  facts: FrameFacts
  /** The keys of the templates that are not shown. Their images are left out. */
  otherKeys: string[]
  /** See AddOptions. */
  byClass?: boolean
}

/** A product's collection as its filmstrip shows it: first the images that were just added, and then the others by name. */
export function useStripImages({ name, user, facts, otherKeys, byClass }: Options) {
  const { all, isUploading } = useAdditions(name)
  const [chosen, select] = useState<StripImage[]>([])
  const { value, error, reload } = useItems(name, user)
  const readAt = value?.uploads ?? 0

  const items = useMemo(() => {
    const stored = (value?.items ?? [])
      .filter(hasImage)
      .sort((a, b) => collator.compare(nameOf(a), nameOf(b)) || collator.compare(a.id, b.id))
    const unlisted = new Map(stored.map((item) => [item.id, item]))
    const added: [StripImage, TestItem][] = []
    // Of an image that was added twice, the later copy is the one that is shown.
    for (const { image, item, joinedAt = Infinity } of all.toReversed()) {
      const id = 'result' in image ? image.result : (image.stored?.item ?? '')
      if (unlisted.has(id) || joinedAt > readAt) added.unshift([image, unlisted.get(id) ?? item])
      unlisted.delete(id)
    }
    const others = [...unlisted.values()].map((it) => [storedImage(name, it), it] as const)
    return new Map<StripImage, TestItem>([...added, ...others])
  }, [all, value])
  const images = useSameArray(
    [...items].filter(([, it]) => !otherKeys.includes(it.reference || it.view)).map(([it]) => it),
  )
  const isChosen = new Set(chosen)
  const add = (added: TestImage[], options?: AddOptions) =>
    addImages(name, added, { ...facts, byClass, ...options })
  return {
    /** The images of all templates, each with its item. */
    items,
    ...{ name, user, images, error, select, reload },
    /** The view that an added file shows. */
    view: facts.view ?? '',
    selected: images.filter((it) => isChosen.has(it)),
    /** The item has no id until the image has joined the collection. */
    itemOf: (image: StripImage) => items.get(image)!,
    isLoaded: !!value,
    addedCount: all.length,
    /** How many images are on their way into the collection. */
    arriving: all.filter((it) => (it.joinedAt ? it.joinedAt > readAt : isUploading && isDue(it)))
      .length,
    /** Whether an image can take labels. A file cannot until it has joined the collection. */
    takesLabels: (image: StripImage) => Boolean(items.get(image)?.id) || 'result' in image,
    /** Returns the item of an image that takes labels. A camera's frame joins the collection for that. */
    async join(image: StripImage): Promise<ShownItem> {
      const item = items.get(image)!
      if (item.id || !('result' in image)) return item
      const body = { results: [image.result], by: user.by }
      await longCall('POST /v1/collections/{recipe}/collect', { path: { recipe: name }, body })
      image.stored = { testSet: name, item: image.result }
      return { id: image.result }
    },
    add,
    /** Also selects the images that still need a label. */
    async addAndSelect(images: TestImage[]) {
      const added = await add(images)
      select(added.flatMap((it) => (labelOf(it.item) === 'unlabelled' ? it.image : [])))
      return added.map(({ image }) => image)
    },
  }
}

export type StripImages = ReturnType<typeof useStripImages>
