import { useEffect, useRef, useState } from 'react'
import { call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { ownerOf } from '../../auth/api.ts'
import { useRequest, type Work } from '../../ui/hooks.ts'
import type { Box, Point, ScreenedImage, TeachCollectionResponse } from '../../wire.gen.ts'
import type { LabelledImage } from '../products/try/folders.tsx'
import { useTexts } from '../ui/useTexts.ts'
import type { TeachingParams } from './api.ts'
import { texts } from './i18n/index.ts'
import { joinSamples, removeItems, type Joined, type Target } from './teachingImages.ts'
import { isSameImage, sampleFromFile, type Label, type Sample } from './samples.ts'
import * as storage from './storage.ts'

const minGood = 3

/** As typed. Empty is the default. The cycle time is in seconds, and the share in percent. */
export interface Settings {
  grade: string
  cycleTime: string
  reviewShare: string
  /** Until the person uses the switch, the model keeps the choice of its active version. */
  ignoreColour?: boolean
  /** Only a new product has areas to ignore and an outline. Both are in px of the images. */
  ignore: Box[]
  outline: Point[]
  /** With 'none', a new product is inspected in the whole image, even if its parts can be located. */
  align?: 'none'
  /** The model of a new product sees the background around a silhouette. */
  wholeCrop?: boolean
  /** A new product's parts may lie at any angle, even if all good parts point the same way. */
  anyAngle?: boolean
  /** The only area of a new product's images that is inspected, in px. */
  box?: Box
}

const defaults: Settings = { grade: '', cycleTime: '', reviewShare: '', ignore: [], outline: [] }

/** A request to the node. Sent again with the same id, it joins the work that is under way. */
export interface Job {
  id: string
  /** Stands for the samples and settings of the request. */
  key: string
  dryRun: boolean
  /** The samples to show once the answer is there. */
  tour?: Tour
}

/** crypto.randomUUID is missing on a page without TLS. */
export const newJobID = () => crypto.getRandomValues(new Uint32Array(3)).join('-')

interface Answer extends TeachCollectionResponse {
  key: string
  /** The request, with which the same model version can be asked for again. */
  params: TeachingParams
  /** The id of the sample that each of the items is, if any. */
  ids: (number | undefined)[]
}

/** The samples that a dialog shows one after another. */
interface Tour {
  ids: number[]
  at: number
  thenTeach?: boolean
}

const select = (samples: Sample[]) => samples.filter(({ label }) => label !== 'out')

const forTeaching = (samples: Sample[]) => samples.filter(({ isReserved }) => !isReserved)

const paramsOf = (
  items: string[],
  { grade, cycleTime, reviewShare, ignoreColour }: Settings,
  { id, dryRun }: Job,
): TeachingParams => ({
  items,
  job: id,
  dryRun,
  ...(grade === 'fast' ? { grade: 'standard', size: 256 } : { grade }),
  cycleTime: cycleTime ? `${Number(cycleTime)}s` : undefined,
  ignoreColour,
  reviewShare: Number(reviewShare) / 100,
})

const secondCopy = {
  learned: false,
  score: 0,
  detail: '',
  heatmap: [] as number[],
  warnings: ['IMAGE_WARNING_UNUSABLE', 'IMAGE_WARNING_SAME_PART'],
} as ScreenedImage

/**
 * Whether training has used an image. A good image counts only with all its crops, since another may show a defect. An
 * object that was left out for its place, such as the border, raises no such doubt.
 */
const isLearned = (crops: ScreenedImage[]) =>
  crops.some((it) => it.learned) &&
  crops.every((it) => it.learned || it.defective || (it.object && it.guard))

export type Teaching = ReturnType<typeof useTeaching>

interface Options {
  product: string
  /** The model of the tool that is taught. Without it, the product is new. */
  toolModel?: string
  /** Anything else whose change makes the node's answer stale. */
  context?: unknown
  /** The number of good parts that the node adds from the product's collection. */
  storedGood?: number
  /** What an added file shows. */
  facts?: Pick<Target, 'view' | 'reference'>
  send(params: TeachingParams, work: Work, settings: Settings): Promise<TeachCollectionResponse>
}

/**
 * The samples and settings of a product or tool, and what the node says of them. They are stored in
 * the browser until `finish` or `discard` is called. The product and the tool must not change.
 */
export function useTeaching(options: Options) {
  const { product, toolModel = '', context, storedGood = 0, facts, send } = options
  const { operator } = useApp()
  const text = useTexts(texts)
  const request = useRequest()
  const [owner] = useState<storage.Owner>([ownerOf(operator), product, toolModel])
  const [samples, setSamples] = useState<Sample[]>([])
  const [settings, setSettings] = useState(defaults)
  const [job, setJob] = useState<Job>()
  const [answer, setAnswer] = useState<Answer>()
  const [joined, setJoined] = useState<Joined>({ items: {}, own: [] })
  const [tour, setTour] = useState<Tour>()
  const [problem, setProblem] = useState('')
  const [running, setRunning] = useState<'check' | 'teach'>()
  const [loading, setLoading] = useState(0)
  const [isRestored, setRestored] = useState(false)
  const [isResumed, setResumed] = useState(false)
  const [isUnstored, setUnstored] = useState(false)
  const model = toolModel || product
  const target = { name: product, by: operator, ...facts }

  const keyOf = (selected: Sample[], chosen = settings) =>
    JSON.stringify([selected.map(({ id, label, boxes }) => [id, label, boxes]), chosen, context])
  const run = (next: Job, selected: Sample[], chosen: Settings, known = joined) =>
    request.run(async (work) => {
      setJob(next)
      setRunning(next.dryRun ? 'check' : 'teach')
      try {
        const now = structuredClone(known)
        const onStep = () => setJoined(structuredClone(now))
        const judgedBad = await joinSamples(target, selected, now, work, onStep)
        if (judgedBad.length > 0) throw new Error(text.judgedBad(judgedBad.join(', ')))
        const taught = new Set(forTeaching(selected).map(({ id }) => now.items[id]))
        const params = paramsOf([...taught], chosen, next)
        const got = await send(params, work, chosen)
        const ids = got.items.map((item) => {
          const copies = selected.filter(({ id }) => now.items[id] === item)
          return (copies.find(({ label }) => label === 'bad') ?? copies.at(0))?.id
        })
        // The collection has an image only once, so the node knows nothing of a second copy.
        for (const { id, name, label } of selected) {
          if (ids.includes(id) || !got.items.includes(now.items[id])) continue
          got.images.push({ ...secondCopy, name, defective: label === 'bad', image: ids.length })
          ids.push(id)
        }
        setAnswer({ ...got, key: next.key, params, ids })
        setTour(next.tour)
      } finally {
        setRunning(undefined)
      }
    })
  const ask = (selected: Sample[], dryRun: boolean, next?: Tour, chosen = settings) => {
    const asked = keyOf(selected, chosen)
    // After a broken connection the node is still at work, so the same request joins that job.
    const isRetry = job?.key === asked && job.dryRun === dryRun && answer?.params.job !== job.id
    run({ id: isRetry ? job.id : newJobID(), key: asked, dryRun, tour: next }, selected, chosen)
  }
  const cancel = () => {
    request.cancel()
    setJob(undefined)
    call('POST /v1/products/{name}/cancel', {
      path: { name: model },
      body: { job: job?.id },
    }).catch((error: Error) => setProblem(error.message))
  }

  const restore = async () => {
    const saved = await storage.restore(owner)
    if (!saved) return
    setSamples((added) => [
      ...saved.samples.filter((old) => !added.some((sample) => isSameImage(old, sample))),
      ...added,
    ])
    setResumed(saved.samples.length > 0)
    setSettings(saved.settings)
    if (saved.joined) setJoined(saved.joined)
    if (saved.lost.length > 0) setProblem(text.unreadable(saved.lost.join(', ')))
    const sent = select(saved.samples)
    if (saved.job?.key === keyOf(sent, saved.settings)) {
      run(saved.job, sent, saved.settings, saved.joined)
    }
  }
  const hasBegun = useRef(false) // effects run again when a hidden page is shown
  useEffect(() => {
    if (hasBegun.current) return
    hasBegun.current = true
    void restore()
      .catch(() => setUnstored(true))
      .finally(() => setRestored(true))
  }, [])
  useEffect(() => {
    // One image is only the first of a new product, which may yet get another kind of check.
    if (!isRestored || (samples.length < 2 && joined.own.length === 0)) return
    storage.save(owner, { samples, settings, job, joined }).then(
      () => setUnstored(false),
      () => setUnstored(true),
    )
  }, [isRestored, samples, settings, job, joined])

  /** Keeps the form from being sent until the returned function is called. */
  const expectImages = () => {
    setLoading((n) => n + 1)
    return () => setLoading((n) => n - 1)
  }

  const selected = select(samples)
  const good = forTeaching(selected).filter(({ label }) => label === 'good')
  const bad = forTeaching(selected).filter(({ label }) => label === 'bad')
  const key = keyOf(selected)
  const changed = (all: Sample[], id: number, change: Partial<Sample>) =>
    all.map((sample) => (sample.id === id ? { ...sample, ...change } : sample))
  const tourOf = (shown: Sample[]) => ({ ids: shown.map(({ id }) => id), at: 0 })
  const add = (sample: Sample, label: Label) =>
    setSamples((all) => [
      ...all.filter((other) => !isSameImage(other, sample)),
      { ...sample, label },
    ])
  /** What the node said of a sample under its present label. Of several crops, the highest that was learned. */
  const screened = ({ id, label }: Sample) =>
    answer?.images
      .filter(({ image }) => answer.ids[image] === id)
      .filter(({ defective }) => label === 'out' || defective === (label === 'bad'))
      .sort((a, b) => Number(b.learned) - Number(a.learned) || b.score - a.score)
      .at(0)
  /** Removes some of the form's own items from the collection, empties the form, and removes it from the browser. */
  const close = async (unwanted: string[]) => {
    await removeItems(target, unwanted)
    setSamples([])
    setSettings(defaults)
    setAnswer(undefined)
    setJob(undefined)
    setJoined({ items: {}, own: [] })
    await storage.forget(owner).catch(() => setUnstored(true))
  }
  const reserved = selected.flatMap(({ id, isReserved }) => (isReserved ? joined.items[id] : []))
  const unlearned = joined.own.filter(
    (item) =>
      !reserved.includes(item) &&
      !isLearned(answer?.images.filter((it) => answer.items[it.image] === item) ?? []),
  )

  /** Adds images one by one, and names those that cannot be read. */
  const load = async <T extends { name: string }>(
    images: T[],
    read: (image: T) => Promise<Sample>,
  ) => {
    const failed: string[] = []
    const arrived = expectImages()
    for (const image of images) {
      await read(image).then(
        (sample) => add(sample, sample.label),
        () => failed.push(image.name),
      )
    }
    arrived()
    setProblem(failed.length ? text.unreadable(failed.join(', ')) : '')
  }

  return {
    model,
    target,
    /** The items of the collection that are samples of this form. */
    items: Object.values(joined.items),
    isNewProduct: !toolModel,
    isRestored,
    /** The browser had stored samples of this teaching. */
    isResumed,
    isUnstored,
    request,
    running,
    samples,
    selected,
    good,
    bad,
    settings,
    problem,
    key,
    answer,
    tour,
    setSettings,
    setProblem,
    add,
    /** Puts an image before the others, unless it is among them and so has its label already. */
    addFirst(file: File) {
      const arrived = expectImages()
      void sampleFromFile(file)
        .then((first) =>
          setSamples((all) => (all.some((it) => isSameImage(it, first)) ? all : [first, ...all])),
        )
        .catch(() => setProblem(text.unreadable(file.name)))
        .finally(arrived)
    },
    expectImages,
    isLoading: loading > 0 || !isRestored,
    screened,
    /** The boxes of the objects that the node has found in a sample. */
    objectsOf: ({ id }: Sample) =>
      answer?.images.flatMap(({ image, object }) => (answer.ids[image] === id && object) || []) ??
      [],
    /** Whether a marked defect is too small for the model, in any crop of the sample. */
    isTooSmall: ({ id }: Sample) =>
      answer?.images.some(({ image, smallDefect }) => smallDefect && answer.ids[image] === id),
    hasEnough: good.length + storedGood >= minGood && loading === 0,
    isCurrent: answer?.key === key,
    /** Adds images with one label. */
    load: <T extends { name: string }>(
      images: T[],
      read: (image: T) => Promise<Sample>,
      label: Label,
    ) => load(images, async (image) => ({ ...(await read(image)), label })),
    /** Adds files that have their own labels, once these are known. */
    async loadLabelled(labelled: Promise<LabelledImage[]>) {
      const arrived = expectImages()
      const images = (await labelled).map((it) => ({ ...it, name: it.file.name }))
      await load(images, async ({ file, ...rest }) => ({
        ...(await sampleFromFile(file)),
        ...rest,
      }))
      arrived()
    },
    change: (id: number, change: Partial<Sample>) => setSamples((all) => changed(all, id, change)),
    check: () => ask(selected, true),
    /** First asks where the defects of new bad parts are. A dry run gives the guesses. */
    teach() {
      const unasked = bad.filter(({ asked, boxes }) => !asked && boxes.length === 0)
      if (unasked.length > 0) ask(selected, true, { ...tourOf(unasked), thenTeach: true })
      else ask(selected, false)
    },
    /** Changes settings, and teaches with them at once. */
    teachWith(change: Partial<Settings>) {
      setSettings({ ...settings, ...change })
      ask(selected, false, undefined, { ...settings, ...change })
    },
    cancel,
    /** Marks the answer as stale, because the collection has changed. */
    outdate: () => setAnswer((old) => old && { ...old, key: '' }),
    /** Stops teaching, and takes the form's images out of the collection again. */
    discard() {
      if (running) cancel()
      return close(joined.own)
    },
    /** Leaves the learned images in the collection. The others may show no part, or may have a wrong label. */
    finish: () => close(unlearned),
    show: (shown: Sample[]) => setTour(shown.length > 0 ? tourOf(shown) : undefined),
    back: () => setTour({ ...tour!, at: tour!.at - 1 }),
    /** Gives the shown sample its boxes, and goes on. */
    next(boxes: Box[]) {
      const { ids, at, thenTeach } = tour!
      const asked = selected.some(({ id, label }) => id === ids[at] && label === 'bad')
      const marked = changed(samples, ids[at], { boxes, asked })
      const isLast = at + 1 === ids.length
      setSamples(marked)
      setTour(isLast ? undefined : { ...tour!, at: at + 1 })
      if (isLast && thenTeach) ask(select(marked), false)
    },
  }
}
