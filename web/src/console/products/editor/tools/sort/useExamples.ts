// The examples of a classifier, which are the regions of the collection's images.
import { useMemo, useState } from 'react'
import { hasFullImage } from '../../../../../api/images.ts'
import { call, longCall } from '../../../../../api/routes.ts'
import type { ClassLabel, TestItem } from '../../../../../wire.gen.ts'
import {
  addImages,
  additionsOf,
  hasOtherFault,
  setClasses,
} from '../../../../collection/additions.ts'
import { isForTeaching } from '../../../../collection/images.ts'
import { toForm, type StripImage, type TestImage } from '../../../try/api.ts'
import { pathOf } from '../../../try/files.ts'
import { nameOf } from '../../../try/Filmstrip.tsx'
import { useAnswer } from '../../../try/useAnswer.ts'
import { useEditing } from '../../context.ts'
import { toolsOf } from '../../recipe.ts'
import { addClasses, classesOf, findLabel, folderClasses, maxClasses, mayPass } from './classes.ts'
import { newClasses, sortedRegions, type SortClass, type SortedRegion } from './classes.ts'

export interface Example {
  image: StripImage
  item: TestItem
  region: SortedRegion
  label?: SortClass
  /** The class that an operator gave in review, until the example has a label. */
  proposed?: SortClass
  /** False if the image is only for testing, or if the part is bad although its classes pass. */
  isTaught: boolean
  /** The line was unsure about this part. */
  wasUnsure: boolean
}

/** Class numbers by the names of regions. The number 0 removes a class. */
type Numbers = Record<string, number>

/**
 * The classes that the node does not have yet. They wait for Teach or Done, because the engineer first says which
 * classes pass, and because correcting a slip of the finger should need no reason.
 */
const unsent = new WeakMap<StripImage, Numbers>()
/** What was sent about an image applies until its item has been read again. */
const sent = new WeakMap<StripImage, { item: TestItem; numbers: Numbers }>()
/** The highest class number that this browser tab has given out for each product. */
const givenOut = new Map<string, number>()

/** How many unsure parts are offered, and how many others. */
const recordedParts = 30
/** The node takes at most so many items in one request. */
const maxItems = 1000

const isReserved = ({ use }: TestItem) => use === 'IMAGE_USE_TESTING'

/** The classes that an image has got, but that its item does not show yet. */
function givenTo(image: StripImage, item: TestItem): Numbers {
  const earlier = sent.get(image)
  return { ...(earlier?.item === item && earlier.numbers), ...unsent.get(image) }
}

function markSent(image: StripImage, item: TestItem): void {
  sent.set(image, { item, numbers: givenTo(image, item) })
  unsent.delete(image)
}

/** The files that were added again with another class. The collection has them once, with the later class. */
function contradictedFiles(product: string): string[] {
  const first = new Map<string, string>()
  return additionsOf(product).all.flatMap(({ image }) => {
    if (!image.stored || !unsent.has(image)) return []
    const classes = JSON.stringify(unsent.get(image))
    if (!first.has(image.stored.item)) first.set(image.stored.item, classes)
    return first.get(image.stored.item) === classes ? [] : nameOf(image)
  })
}

export function useExamples(tool: string) {
  const { name, edit, recipe, collection, changeText } = useEditing()
  const { by } = collection.user
  const [changes, setChanges] = useState(0)
  const [unsure, setUnsure] = useState<string[]>([])
  const askLast = (signal: AbortSignal) =>
    longCall('POST /v1/recipes/check', { body: toForm({ classNumbersOf: name }, []), signal })
  const numbering = useAnswer(useMemo(() => askLast, [name]))
  const classes = classesOf(recipe, tool)
  const classesByTool = new Map(toolsOf(recipe).map((it) => [it, classesOf(recipe, it)]))
  const onlySorts = [...classesByTool.values()].every((it) => it.length > 0)
  const views = new Set(collection.images.map((it) => collection.itemOf(it).view))
  const regionsByView = new Map([...views].map((it) => [it, sortedRegions(recipe, it)]))

  /** An image's regions, including those of other classifiers. */
  const examplesOf = (image: StripImage): Example[] => {
    const item = collection.itemOf(image)
    const regions = regionsByView.get(item.view)!
    const given = givenTo(image, item)
    const isWanted = isForTeaching(item) || (Object.keys(given).length > 0 && !isReserved(item))
    const wasUnsure = unsure.includes('result' in image ? image.result : item.id)
    const own = regions.map((region) => {
      const number = given[region.name] ?? findLabel(item.classes, region, regions)?.number
      const label = classesByTool.get(region.tool)?.find((it) => it.number === number)
      const reviewed = findLabel(item.proposedClasses, region, regions)?.number
      const proposed = classesByTool.get(region.tool)?.find((it) => it.number === reviewed)
      return { image, item, region, label, proposed: label ? undefined : proposed, wasUnsure }
    })
    const fails = own.some(({ region, label }) => label && !mayPass(region, label))
    return own.map((it) => ({ ...it, isTaught: isWanted && (fails || !hasOtherFault(item)) }))
  }
  const labelsOf = (image: StripImage) =>
    examplesOf(image).flatMap(({ region, label }): ClassLabel[] => {
      if (!label) return []
      const fails = !mayPass(region, label)
      return [
        { region: region.name, crop: region.crop!, name: label.name, number: label.number, fails },
      ]
    })
  const all = collection.images
    .flatMap(examplesOf)
    .filter(({ region }) => region.tool === tool)
    .toSorted((a, b) => Number(b.wasUnsure) - Number(a.wasUnsure))

  const give = (image: StripImage, region: SortedRegion, number: number) => {
    unsent.set(image, { ...unsent.get(image), [region.name]: number })
    setChanges((n) => n + 1)
  }
  /** Returns all classes afterwards, or nothing if they would be too many. */
  const add = (names: string[]) => {
    const numbers = [...classesByTool.values()].flat().map((it) => it.number)
    const last = Math.max(numbering.value!.lastClassNumber, givenOut.get(name) ?? 0, ...numbers)
    const labels = collection.images.flatMap((it) => collection.itemOf(it).classes)
    const added = newClasses(names, classes, labels, last)
    if (classes.length + added.length > maxClasses) return
    givenOut.set(name, Math.max(last, ...added.map((it) => it.number)))
    changeText((yaml) => addClasses(yaml, tool, added))
    return [...classes, ...added]
  }
  /** Adds images, and gives each file the class of its folder. Returns false if there are too many folders. */
  const addFolders = (images: TestImage[]) => {
    const folders = folderClasses(images.map((it) => ('file' in it ? pathOf(it.file) : '')))
    const known = add(folders.filter(Boolean))
    if (!known) return false
    const regions = sortedRegions(recipe, collection.view).filter((it) => it.tool === tool)
    for (const [i, image] of images.entries()) {
      const label = known.find((it) => it.name === folders[i])
      if (label) for (const region of regions) give(image, region, label.number)
    }
    collection.add(images)
    collection.select([])
    return true
  }
  /** Shows the latest recorded parts. Such a part joins the collection only if it gets a class. */
  const addRecorded = async () => {
    const query = { recipe: name, full_size: true, page_size: recordedParts }
    const first = await call('GET /v1/results', { query: { ...query, defect_class: 'unsure' } })
    const latest = await call('GET /v1/results', { query })
    const results = [...first.results, ...latest.results].filter(hasFullImage)
    const shown = new Set(
      all.map(({ image, item }) => ('result' in image ? image.result : item.id)),
    )
    for (const { id, frame } of results) {
      if (shown.has(id)) continue
      shown.add(id)
      const image = { result: id, name: frame?.serial || id.slice(0, 8) }
      addImages(name, [image], { view: frame?.view, reference: frame?.reference })
    }
    setUnsure(first.results.map(({ id }) => id))
    return results.length
  }

  const idOf = (image: StripImage) =>
    collection.itemOf(image).id || ('result' in image && collection.isStored ? image.result : '')
  const changeOf = (image: StripImage) => {
    const changed = examplesOf(image).filter(({ region }) => region.name in unsent.get(image)!)
    return {
      classes: Object.fromEntries(changed.map((it) => [it.region.name, it.label?.number ?? 0])),
      use: isReserved(collection.itemOf(image)) ? undefined : ('IMAGE_USE_TEACHING' as const),
    }
  }
  /** Saves the classes. Returns the names of the parts that the node has left out, because they were judged bad. */
  const save = async (reason: string) => {
    const groups = new Map<string, StripImage[]>()
    for (const image of collection.images.filter((it) => unsent.has(it))) {
      if (!idOf(image)) {
        setClasses(
          name,
          image,
          labelsOf(image),
          onlySorts && examplesOf(image).every((it) => it.label),
          edit.yaml,
        )
        markSent(image, collection.itemOf(image))
        continue
      }
      if (!collection.itemOf(image).id) {
        const body = { results: [idOf(image)], by }
        await longCall('POST /v1/collections/{recipe}/collect', { path: { recipe: name }, body })
      }
      const key = JSON.stringify(changeOf(image))
      groups.set(key, [...(groups.get(key) ?? []), image])
    }
    const leftOut: string[] = []
    for (const group of groups.values()) {
      while (group.length > 0) {
        const images = group.splice(0, maxItems)
        const body = {
          ...changeOf(images[0]),
          items: images.map(idOf),
          yaml: edit.yaml,
          by,
          reason,
        }
        const done = await longCall('POST /v1/testsets/{name}/items/update', {
          path: { name },
          body,
        })
        // The node confirms a part that did not pass only singly. On this sheet, each crop got its own key press.
        const singly = Object.values(done.notPassed)
        leftOut.push(...done.leftOut.filter((it) => !singly.includes(it)))
        for (const id of Object.keys(done.notPassed)) {
          await longCall('POST /v1/testsets/{name}/items/update', {
            path: { name },
            body: { ...body, items: [id] },
          })
        }
        for (const image of images) markSent(image, collection.itemOf(image))
      }
    }
    return leftOut
  }
  return {
    ...{ all, classes, changes, numbering, give, add, addFolders, addRecorded },
    save: (reason: string) => save(reason).finally(collection.reload),
    discard: () => collection.images.forEach((it) => unsent.delete(it)),
    contradicted: contradictedFiles(name),
    hasUnsent: collection.images.some((it) => unsent.has(it)),
    countOf: ({ number }: SortClass) =>
      all.filter(({ label, isTaught }) => isTaught && label?.number === number).length,
  }
}

export type Examples = ReturnType<typeof useExamples>
