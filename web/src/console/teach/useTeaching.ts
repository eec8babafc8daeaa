import { useState } from 'react'
import { useRequest, type Work } from '../../ui/hooks.ts'
import type { Box, ScreenedImage, TeachingReport } from '../../wire.gen.ts'
import { useTexts } from '../ui/useTexts.ts'
import type { Lesson } from './api.ts'
import { texts } from './i18n/index.ts'
import type { Label, Sample } from './samples.ts'

const minGood = 3

/** As typed. Empty is the default. The cycle time is in seconds, and the share in percent. */
export interface Settings {
  grade: string
  cycleTime: string
  reviewShare: string
}

interface Answer {
  images: ScreenedImage[]
  report?: TeachingReport | null
  hiddenShare?: number
}

/** The samples that a dialog shows one after another. */
interface Tour {
  ids: number[]
  at: number
  thenTeach?: boolean
}

/** In the order of a request: files before frames. */
const select = (samples: Sample[]) =>
  samples
    .filter(({ label }) => label !== 'out')
    .sort((a, b) => Number(b.source instanceof File) - Number(a.source instanceof File))

const lessonOf = (selected: Sample[], { grade, cycleTime, reviewShare }: Settings): Lesson => ({
  images: selected.map(({ source }) => source),
  labels: selected.map(({ label, boxes, serial }, image) => ({
    image,
    defective: label === 'bad',
    boxes: label === 'bad' ? boxes : [],
    serial,
  })),
  ...(grade === 'fast' ? { size: 256 } : { grade }),
  cycleTime: cycleTime ? `${Number(cycleTime)}s` : undefined,
  reviewPercent: Number(reviewShare),
})

export type Teaching = ReturnType<typeof useTeaching>

/**
 * The samples and settings of a product or tool, and what the node says of them.
 * `context` is whatever else a change of which makes that answer stale.
 */
export function useTeaching(
  send: (lesson: Lesson, dryRun: boolean, work: Work) => Promise<Answer>,
  context?: unknown,
) {
  const text = useTexts(texts)
  const request = useRequest()
  const [samples, setSamples] = useState<Sample[]>([])
  const [settings, setSettings] = useState<Settings>({ grade: '', cycleTime: '', reviewShare: '' })
  const [answer, setAnswer] = useState<Answer & { key: string; ids: number[] }>()
  const [tour, setTour] = useState<Tour>()
  const [problem, setProblem] = useState('')
  const [running, setRunning] = useState<'check' | 'teach'>()
  const [loading, setLoading] = useState(0)

  const keyOf = (selected: Sample[]) =>
    JSON.stringify([selected.map(({ id, label, boxes }) => [id, label, boxes]), settings, context])
  const ask = (selected: Sample[], dryRun: boolean, next?: Tour) =>
    request.run(async (work) => {
      setRunning(dryRun ? 'check' : 'teach')
      try {
        const got = await send(lessonOf(selected, settings), dryRun, work)
        setAnswer({ ...got, key: keyOf(selected), ids: selected.map(({ id }) => id) })
        setTour(next)
      } finally {
        setRunning(undefined)
      }
    })

  /** Keeps the form from being sent until the returned function is called. */
  const expectImages = () => {
    setLoading((n) => n + 1)
    return () => setLoading((n) => n - 1)
  }

  const selected = select(samples)
  const good = selected.filter(({ label }) => label === 'good')
  const bad = selected.filter(({ label }) => label === 'bad')
  const key = keyOf(selected)
  const changed = (all: Sample[], id: number, change: Partial<Sample>) =>
    all.map((sample) => (sample.id === id ? { ...sample, ...change } : sample))
  const tourOf = (shown: Sample[]) => ({ ids: shown.map(({ id }) => id), at: 0 })
  const add = (sample: Sample, label: Label) =>
    setSamples((all) => [
      ...all.filter(({ source }) => source !== sample.source),
      { ...sample, label },
    ])
  /** What the node said of a sample under its present label. Of several crops, the highest that was learned. */
  const screened = ({ id, label }: Sample) =>
    answer?.images
      .filter(({ image }) => answer.ids[image] === id)
      .filter(({ defective }) => label === 'out' || defective === (label === 'bad'))
      .sort((a, b) => Number(b.learned) - Number(a.learned) || b.score - a.score)
      .at(0)

  return {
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
    expectImages,
    isLoading: loading > 0,
    screened,
    lesson: lessonOf(selected, settings),
    hasEnough: good.length >= minGood && loading === 0,
    isCurrent: answer?.key === key,
    /** Adds images one by one, and names those that cannot be read. */
    async load<T extends { name: string }>(
      images: T[],
      read: (image: T) => Promise<Sample>,
      label: Label,
    ) {
      const failed: string[] = []
      const arrived = expectImages()
      for (const image of images) {
        await read(image).then(
          (sample) => add(sample, label),
          () => failed.push(image.name),
        )
      }
      arrived()
      setProblem(failed.length ? text.unreadable(failed.join(', ')) : '')
    },
    change: (id: number, change: Partial<Sample>) => setSamples((all) => changed(all, id, change)),
    check: () => ask(selected, true),
    /** First asks where the defects of new bad parts are. A dry run gives the guesses. */
    teach() {
      const unasked = bad.filter(({ asked, boxes }) => !asked && boxes.length === 0)
      if (unasked.length > 0) ask(selected, true, { ...tourOf(unasked), thenTeach: true })
      else ask(selected, false)
    },
    cancel: request.cancel,
    show: (shown: Sample[]) => setTour(shown.length > 0 ? tourOf(shown) : undefined),
    back: () => setTour({ ...tour!, at: tour!.at - 1 }),
    /** Gives the shown sample its boxes, and goes on. */
    next(boxes: Box[]) {
      const { ids, at, thenTeach } = tour!
      const asked = bad.some(({ id }) => id === ids[at])
      const marked = changed(samples, ids[at], { boxes, asked })
      const isLast = at + 1 === ids.length
      setSamples(marked)
      setTour(isLast ? undefined : { ...tour!, at: at + 1 })
      if (isLast && thenTeach) ask(select(marked), false)
    },
  }
}
