import { useEffect, useRef, useState } from 'react'
import { messageOf } from '../../api/errors.ts'
import { call } from '../../api/routes.ts'
import { ownerOf } from '../../auth/api.ts'
import { useRequest, type Work } from '../../ui/hooks.ts'
import type { Box, Point, ScreenedImage, TeachCollectionResponse } from '../../wire.gen.ts'
import { removeItems } from '../collection/items.ts'
import type { StripImages } from '../collection/useStripImages.ts'
import { beforeRelease, type TeachingParams } from './api.ts'
import type { Sample } from './samples.ts'
import * as storage from './storage.ts'
import { cornersOf, useSamples } from './useSamples.ts'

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
  /** The recipe's section "belt", if a new product's images are the windows of a belt. */
  belt?: string
}

const defaults: Settings = { grade: '', cycleTime: '', reviewShare: '', ignore: [], outline: [] }

/** Gives a new product its belt before the form opens, or takes away the belt of an abandoned attempt. */
export function setBelt(owner: storage.Owner, belt?: string): void {
  const saved = storage.restore(owner)
  if (saved?.settings.belt === belt) return
  storage.save(owner, { settings: { ...defaults, belt }, own: [], asked: [] })
}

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
}

/** The samples that a dialog shows one after another. */
interface Tour {
  ids: string[]
  at: number
  thenTeach?: boolean
}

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

/**
 * Whether training has used an image. A good image counts only with all its crops, since another may show a defect. An
 * object that was left out for its place, such as the border, raises no such doubt.
 */
const isLearned = (crops: ScreenedImage[]) =>
  crops.some((it) => it.learned) &&
  crops.every((it) => it.learned || it.defective || (it.object && it.guard))

export type Teaching = ReturnType<typeof useTeaching>

interface Options {
  collection: StripImages
  /** The model of the tool that is taught. Without it, the product is new. */
  toolModel?: string
  /** See useSamples. */
  isReleased: boolean
  onlyOwn: boolean
  /** Anything else whose change makes the node's answer stale. */
  context?: unknown
  /** The number of good parts for teaching that the node counts in all views. */
  storedGood?: number
  send(params: TeachingParams, work: Work, settings: Settings): Promise<TeachCollectionResponse>
}

/**
 * Teaches a product or a tool from the product's images. The browser stores the settings until `close` is called. The
 * product and the tool must not change.
 */
export function useTeaching(options: Options) {
  const { collection, toolModel = '', isReleased, onlyOwn, context, storedGood = 0, send } = options
  const { name: product, user } = collection
  const request = useRequest()
  const [owner] = useState<storage.Owner>([ownerOf(user.by), product, toolModel])
  const [saved] = useState(() => storage.restore(owner))
  const images = useSamples(collection, { isReleased, onlyOwn, ownBefore: saved?.own ?? [] })
  const { samples, own } = images
  const [settings, setSettings] = useState(saved?.settings ?? defaults)
  const [job, setJob] = useState(saved?.job)
  const [asked, setAsked] = useState(saved?.asked ?? [])
  const [answer, setAnswer] = useState<Answer>()
  const [tour, setTour] = useState<Tour>()
  const [problem, setProblem] = useState('')
  const [running, setRunning] = useState<'check' | 'teach'>()
  const [expected, setExpected] = useState(0)
  const [isSaved, setSaved] = useState(false)
  const model = toolModel || product
  const isLoading = expected > 0 || images.isArriving

  const keyOf = (all: Sample[], chosen = settings) => {
    const labels = forTeaching(all).map((it) => [it.id, it.label, cornersOf(it.boxes)].join())
    return JSON.stringify([labels.sort(), chosen, context])
  }
  const run = (next: Job, all: Sample[], chosen: Settings) =>
    request.run(async (work) => {
      setJob(next)
      setRunning(next.dryRun ? 'check' : 'teach')
      const items = onlyOwn ? forTeaching(all).map(({ id }) => id) : []
      const params = paramsOf(items.sort(), chosen, next)
      const got = await send(params, work, chosen).finally(() => setRunning(undefined))
      setAnswer({ ...got, key: next.key, params })
      setTour(next.tour)
    })
  const ask = (all: Sample[], dryRun: boolean, next?: Tour, chosen = settings) => {
    const wanted = keyOf(all, chosen)
    // After a broken connection the node is still at work, so the same request joins that job.
    const isRetry = job?.key === wanted && job.dryRun === dryRun && answer?.params.job !== job.id
    run({ id: isRetry ? job.id : newJobID(), key: wanted, dryRun, tour: next }, all, chosen)
  }
  const cancel = () => {
    request.cancel()
    setJob(undefined)
    call('POST /v1/products/{name}/cancel', {
      path: { name: model },
      body: { job: job?.id },
    }).catch((error: Error) => setProblem(messageOf(error)))
  }

  const key = keyOf(samples)
  const hasResumed = useRef(false) // effects run again when a hidden page is shown
  useEffect(() => {
    if (hasResumed.current || isLoading) return
    hasResumed.current = true
    if (saved?.job?.key === key) run(saved.job, samples, settings)
  }, [isLoading])
  const isClosed = useRef(false)
  useEffect(() => {
    if (isClosed.current || (own.length === 0 && !job)) return
    setSaved(storage.save(owner, { settings, job, own, asked }))
  }, [settings, job, own.length, asked])
  const close = () => {
    isClosed.current = true
    storage.save(owner)
  }

  const good = forTeaching(samples).filter(({ label }) => label === 'good')
  const bad = forTeaching(samples).filter(({ label }) => label === 'bad')
  const tourOf = (shown: Sample[]) => ({ ids: shown.map(({ id }) => id), at: 0 })
  const cropsOf = ({ id }: Sample) =>
    answer?.images.filter(({ image }) => answer.items[image] === id) ?? []
  return {
    ...images,
    ...{ product, model, request, running, good, bad, settings, problem, key, answer, tour },
    ...{ isReleased, isLoading, isSaved, setSettings, setProblem, cancel, close },
    isNewProduct: !toolModel,
    /** Keeps the form from being sent until the returned function is called. */
    expectImages() {
      setExpected((n) => n + 1)
      return () => setExpected((n) => n - 1)
    },
    /** What the node said of a sample under its present label. Of several crops, the highest that was learned. */
    screened: (sample: Sample) =>
      cropsOf(sample)
        .filter(({ defective }) => defective === (sample.label === 'bad'))
        .sort((a, b) => Number(b.learned) - Number(a.learned) || b.score - a.score)
        .at(0),
    /** The boxes of the objects that the node has found in a sample. */
    objectsOf: (sample: Sample) => cropsOf(sample).flatMap(({ object }) => object ?? []),
    /** Whether a marked defect is too small for the model, in any crop of the sample. */
    isTooSmall: (sample: Sample) => cropsOf(sample).some(({ smallDefect }) => smallDefect),
    hasEnough:
      Math.max(good.length, storedGood) >= minGood && !isLoading && !images.correction.busy,
    isCurrent: answer?.key === key,
    check: () => ask(samples, true),
    /** First asks where the defects of new bad parts are. A dry run gives the guesses. */
    teach() {
      const unasked = bad.filter(
        (it) => it.isOwn && it.boxes.length === 0 && !asked.includes(it.id),
      )
      if (unasked.length > 0) ask(samples, true, { ...tourOf(unasked), thenTeach: true })
      else ask(samples, false)
    },
    /** Changes settings, and teaches with them at once. */
    teachWith(change: Partial<Settings>) {
      setSettings({ ...settings, ...change })
      ask(samples, false, undefined, { ...settings, ...change })
    },
    /** Removes the images that a new product has not learned, because they may show no part or have a wrong label. */
    removeUnlearned() {
      const unlearned = forTeaching(samples).filter((it) => !isLearned(cropsOf(it)))
      return removeItems(
        product,
        unlearned.map(({ id }) => id),
        user.by,
        beforeRelease,
      )
    },
    show: (shown: Sample[]) => setTour(tourOf(shown)),
    /** Gives the shown sample its boxes, and goes one step on or back. The step 0 ends the tour. */
    leave(sample: Sample, boxes: Box[], step: number) {
      const { ids, at, thenTeach } = tour!
      if (step === 0) setTour(undefined)
      images.mark(sample, boxes, () => {
        if (step > 0 && sample.label === 'bad') setAsked([...asked, sample.id])
        const isLast = at + step === ids.length
        setTour((now) => (now && !isLast ? { ...now, at: at + step } : undefined))
        const marked = samples.map((it) => (it.id === sample.id ? { ...it, boxes } : it))
        if (isLast && thenTeach) ask(marked, false)
      })
    },
  }
}
