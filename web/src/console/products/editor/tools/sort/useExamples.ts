// The examples of a classifier, which are the regions or the objects of the collection's images.
import { useEffect, useMemo, useState } from 'react'
import { hasFullImage } from '../../../../../api/images.ts'
import { call, longCall } from '../../../../../api/routes.ts'
import type { TestItem } from '../../../../../wire.gen.ts'
import { addImages, additionsOf, classFolders } from '../../../../collection/additions.ts'
import { actions, hasOtherFault, isForTeaching } from '../../../../collection/images.ts'
import { isReserved, labelOf } from '../../../../collection/images.ts'
import { updateItems } from '../../../../collection/items.ts'
import { unconfirmed } from '../../../../collection/unconfirmed.ts'
import { toForm, type StripImage } from '../../../try/api.ts'
import { nameOf } from '../../../try/Filmstrip.tsx'
import { useAnswer } from '../../../try/useAnswer.ts'
import { useEditing } from '../../context.ts'
import { findersOf, toolOf } from '../../objects/rules.ts'
import { textAt, toolsOf } from '../../recipe.ts'
import { addClasses, classesOf, findLabel, maxClasses, mayPass } from './classes.ts'
import { newClasses, placeOf, sortedRegions, sortedShapes } from './classes.ts'
import type { SortClass, SortedRegion } from './classes.ts'
import { useObjects } from './useObjects.ts'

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

/**
 * Class numbers by place: see placeOf. The number 0 removes a class. The name of a region that stands for each object
 * gives a class to all objects that have none of their own.
 */
type Numbers = Record<string, number>

interface Given {
  numbers: Numbers
  /** The classes that the image had when it got the first of these, as JSON. It is absent if the image was not stored. */
  over?: string
}

/**
 * The classes that the node does not have yet. They wait for Teach or Done, because the engineer first says which
 * classes pass, and because correcting a slip of the finger should need no reason.
 */
const unsent = unconfirmed<Given>('classes')
/** The highest class number that this browser tab has given out for each product. */
const givenOut = new Map<string, number>()

/** How many unsure parts are offered, and how many others. */
const recordedParts = 30
/** The node takes at most so many items in one request. */
const maxItems = 1000

/** Whether an image has a class, perhaps by its folder, that the node does not have yet. */
export const hasUnsavedClasses = (image: StripImage) =>
  Boolean(unsent.get(image) || classFolders.get(image))

const storedClasses = ({ id, classes }: TestItem) => (id ? JSON.stringify(classes) : undefined)

/** Whether somebody else has changed an image's classes since this person gave it one. Theirs then apply. */
const isOvertaken = (image: StripImage, item: TestItem) =>
  ![undefined, storedClasses(item)].includes(unsent.get(image)?.over)

/** The classes that an image has got, but that its item does not show yet. */
const givenTo = (image: StripImage, item: TestItem): Numbers =>
  (!isOvertaken(image, item) && unsent.get(image)?.numbers) || {}

const numberIn = (numbers: Numbers, region: SortedRegion): number | undefined =>
  numbers[placeOf(region)] ?? numbers[region.name]

/** The files that were added again with another class. The collection has them once, with the later class. */
function contradictedFiles(product: string): string[] {
  const first = new Map<string, string>()
  return additionsOf(product).all.flatMap(({ image }) => {
    if (!image.stored || !unsent.get(image)) return []
    const classes = JSON.stringify(unsent.get(image)!.numbers)
    if (!first.has(image.stored.item)) first.set(image.stored.item, classes)
    return first.get(image.stored.item) === classes ? [] : nameOf(image)
  })
}

export function useExamples(tool: string) {
  const { name, edit, recipe, collection, changeText } = useEditing()
  const { by } = collection.user
  const [changes, setChanges] = useState(0)
  const [unsure, setUnsure] = useState<string[]>([])
  const [hasTooManyFolders, setTooManyFolders] = useState(false)
  const askLast = (signal: AbortSignal) =>
    longCall('POST /v1/recipes/check', { body: toForm({ classNumbersOf: name }, []), signal })
  const numbering = useAnswer(useMemo(() => askLast, [name]))
  const classes = classesOf(recipe, tool)
  const classesByTool = new Map(toolsOf(recipe).map((it) => [it, classesOf(recipe, it)]))
  const finderTools = findersOf(recipe).map((it) => toolOf(recipe, it))
  const onlySorts = [...classesByTool].every(([it, own]) => own.length || finderTools.includes(it))
  const objects = useObjects()
  const views = new Set(collection.images.map((it) => collection.itemOf(it).view))
  const regionsByView = new Map([...views].map((it) => [it, sortedRegions(recipe, it)]))
  const regionsOf = (image: StripImage) => {
    const { view } = collection.itemOf(image)
    const found = objects.of(image)
    return found ? sortedRegions(recipe, view, found.byRegion) : regionsByView.get(view)!
  }

  /** An image's regions, including those of other classifiers. */
  const examplesOf = (image: StripImage): Example[] => {
    const item = collection.itemOf(image)
    const regions = regionsOf(image)
    const given = givenTo(image, item)
    const isWanted = isForTeaching(item) || (Object.keys(given).length > 0 && !isReserved(item))
    const wasUnsure = unsure.includes('result' in image ? image.result : item.id)
    const own = regions.map((region) => {
      const number = numberIn(given, region) ?? findLabel(item.classes, region, regions)?.number
      const label = classesByTool.get(region.tool)?.find((it) => it.number === number)
      const reviewed = findLabel(item.proposedClasses, region, regions)?.number
      const proposed = classesByTool.get(region.tool)?.find((it) => it.number === reviewed)
      return { image, item, region, label, proposed: label ? undefined : proposed, wasUnsure }
    })
    const fails = own.some(({ region, label }) => label && !mayPass(region, label))
    return own.map((it) => ({ ...it, isTaught: isWanted && (fails || !hasOtherFault(item)) }))
  }
  /** Whether the classes say all that the product can find in an image. */
  const isCovered = (image: StripImage) => {
    const { atBorder = 0, passes = true } = objects.of(image) ?? {}
    return onlySorts && passes && atBorder === 0 && examplesOf(image).every((it) => it.label)
  }
  const all = collection.images
    .flatMap(examplesOf)
    .filter(({ region }) => region.tool === tool)
    .toSorted((a, b) => Number(b.wasUnsure) - Number(a.wasUnsure))

  const give = (image: StripImage, place: string, number: number) => {
    const item = collection.itemOf(image)
    const numbers = { ...givenTo(image, item), [place]: number }
    unsent.set(image, { numbers, over: storedClasses(item) })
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
  const objectRegions = sortedShapes(recipe, collection.view).filter(
    (it) => it.finder && toolOf(recipe, it) === tool,
  )
  // Each added file gets the class of its folder.
  useEffect(() => {
    const waiting = collection.images.filter(classFolders.get)
    if (!numbering.value || waiting.length === 0) return
    // The classes' numbers reach the PLC, so they must not depend on the order in which the images are shown.
    const folders = waiting.map((it) => classFolders.get(it)!)
    const known = add(folders.sort((a, b) => a.localeCompare(b, 'en', { numeric: true })))
    setTooManyFolders(!known)
    // The objects of these images are not found yet, so their region gets the class.
    const places = [
      ...sortedRegions(recipe, collection.view).flatMap((it) => (it.tool === tool ? it.name : [])),
      ...objectRegions.map(({ path }) => textAt(recipe, [...path, 'name'])),
    ]
    for (const image of waiting) {
      const label = known?.find((it) => it.name === classFolders.get(image))
      classFolders.set(image)
      if (label) for (const place of places) give(image, place, label.number)
    }
  }, [collection.images, numbering.value])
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
      await addImages(name, [image], { view: frame?.view, reference: frame?.reference })
    }
    setUnsure(first.results.map(({ id }) => id))
    return results.length
  }

  const changeOf = (image: StripImage) => {
    const own = examplesOf(image)
    const regions = own.map(({ region }) => region)
    const changed = own
      .filter(({ region }) => numberIn(unsent.get(image)!.numbers, region) !== undefined)
      .map(({ region, item, label }) => ({
        region: region.name,
        // The node replaces an object's label only if it gets that label's own box.
        box: region.object && (findLabel(item.classes, region, regions)?.crop ?? region.crop),
        number: label?.number ?? 0,
      }))
    return {
      classes: Object.fromEntries(
        changed.flatMap((it) => (it.box ? [] : [[it.region, it.number]])),
      ),
      objectClasses: changed.filter(({ box }) => box),
      use: isReserved(collection.itemOf(image)) ? undefined : ('IMAGE_USE_TEACHING' as const),
    }
  }
  /** The node cannot know that all objects of an image have a passing class, so the page tells it. */
  const confirmGood = async (image: StripImage, reason: string) => {
    const item = collection.itemOf(image)
    const isGood =
      isCovered(image) && examplesOf(image).every(({ region, label }) => mayPass(region, label!))
    if (!objects.of(image) || !isGood || hasOtherFault(item) || labelOf(item) === 'good') return []
    const body = { ...actions.good.change, by, reason }
    return (await updateItems(name, [await collection.join(image)], body)).leftOut
  }
  /** Saves images that have the same classes. Returns the names of the parts that the node has left out. */
  const saveAlike = async (images: StripImage[], reason: string) => {
    const items = []
    for (const image of images) items.push(await collection.join(image))
    const body = { ...changeOf(images[0]), yaml: edit.yaml, by, reason }
    const done = await updateItems(name, items, body)
    // The node confirms a part that did not pass only singly. On this sheet, each crop got its own key press.
    for (const item of items.filter(({ id }) => id in done.notPassed)) {
      await updateItems(name, [item], body)
    }
    const leftOut = done.leftOut.filter((it) => !Object.values(done.notPassed).includes(it))
    return leftOut.length > 0 ? leftOut : confirmGood(images[0], reason)
  }
  const overtaken = collection.images.filter((it) => isOvertaken(it, collection.itemOf(it)))
  /** Saves the classes. Returns the names of the parts that the node has left out, because they were judged bad. */
  const save = async (reason: string) => {
    for (const image of overtaken) unsent.set(image)
    const groups = new Map<string, StripImage[]>()
    for (const image of collection.images.filter(unsent.get).filter(collection.takesLabels)) {
      const key = JSON.stringify(changeOf(image))
      groups.set(key, [...(groups.get(key) ?? []), image])
    }
    const leftOut: string[] = []
    const saved: StripImage[] = []
    try {
      for (const group of groups.values()) {
        while (group.length > 0) {
          // A request with the classes of objects may name only one item.
          const images = group.splice(0, objects.of(group[0]) ? 1 : maxItems)
          leftOut.push(...(await saveAlike(images, reason)))
          saved.push(...images)
        }
      }
    } finally {
      await collection.reload()
      for (const image of saved) unsent.set(image)
    }
    return leftOut
  }
  return {
    ...{ all, classes, changes, numbering, objects, give, add, addRecorded, hasTooManyFolders },
    ...{ save, overtaken },
    discard: () => collection.images.forEach((it) => unsent.set(it)),
    sortsObjects: objectRegions.length > 0,
    contradicted: contradictedFiles(name),
    hasUnsent: collection.images.some(unsent.get),
    countOf: ({ number }: SortClass) =>
      all.filter(({ label, isTaught }) => isTaught && label?.number === number).length,
  }
}

export type Examples = ReturnType<typeof useExamples>
