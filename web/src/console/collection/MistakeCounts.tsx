// The one line in which the filmstrip, the header, the list of products and the gate count mistakes (ADR 0177).
import { useState } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import { usePolled } from '../../ui/hooks.ts'
import type { Mistakes } from '../../wire.gen.ts'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import type { User } from '../versions/api.ts'
import { texts } from './i18n/index.ts'

export type Counts = Pick<Mistakes, 'bad' | 'missed' | 'good' | 'falseCalls'> & Partial<Mistakes>

interface Props {
  now: Counts
  /** The active version's counts, if `now` belongs to an edit or a draft. */
  before?: Counts
}

/** Reads "Missed 5 → 2 of 20, false calls 14 → 0 of 20", and then says which of the images are no independent test. */
export function MistakeCounts({ now, before }: Props) {
  const text = useTexts(texts).mistakes
  // Until both tests have ended, the two versions' counts are of different images.
  const old = now.pending || before?.pending ? undefined : before
  const figure = (errors: 'missed' | 'falseCalls', images: 'bad' | 'good') => {
    const outOf = text.outOf(now[errors], now[images])
    if (!old?.[images]) return outOf
    const was = old[images] === now[images] ? old[errors] : text.outOf(old[errors], old[images])
    return `${was} → ${outOf}`
  }
  let missed = figure('missed', 'bad')
  let falseCalls = figure('falseCalls', 'good')
  if (now.ofObjects) {
    const withObjects = now.badObjects === now.bad ? 'objects' : 'both'
    missed = text.units[now.badObjects ? withObjects : 'images'](missed)
    falseCalls = text.units.images(falseCalls)
  }
  if (now.bad + now.good === 0) {
    if (now.pending) return text.untested(now.pending)
    if (now.refusedBad) return text.nothingJudged(now.refusedBad)
    return now.notHeldOut ? text.nothingHeldOut(now.notHeldOut) : null
  }
  let title = text.both(missed, falseCalls)
  if (now.good === 0) title = text.onlyBad(missed)
  if (now.bad === 0) title = text.onlyGood(falseCalls)
  const notes = (
    ['fitted', 'taught', 'notHeldOut', 'badFromLine', 'refusedBad', 'pending'] as const
  ).flatMap((kind) => (now[kind] ? [text.notes[kind](now[kind])] : []))
  return (
    <span className="mistake-counts">
      <span>{title}</span>
      {notes.length > 0 && <span className="muted"> {text.aside(notes)}</span>}
    </span>
  )
}

/** Milliseconds. */
const whileTesting = 1500

interface Options {
  /** The id of a draft. Without it, the active version is read. */
  draft?: string
  /** Milliseconds. */
  interval?: number
  /** Labelled images without a result are tested in this user's name. Without a user, no test is started. */
  tester?: User
}

/** How a version of a product does on its images. The node keeps each result, so an image is tested once for each version. */
export function useSummary(recipe: string | undefined, { draft, interval, tester }: Options) {
  const [isTesting, setTesting] = useState(false)
  const query = { draft, page_size: 1 }
  const tested = useResource(
    recipe && apiURL('/v1/collections/{recipe}', { path: { recipe }, query }),
    isTesting ? whileTesting : interval,
  )
  const { mistakes, problem } = tested.value?.summary ?? {}
  const needsTest = Boolean(mistakes?.pending && !problem && tester?.canChange)
  if (needsTest !== isTesting) setTesting(needsTest)
  const test = async () => {
    if (!needsTest) return
    const body = { draft, by: tester!.by }
    await call('POST /v1/collections/{recipe}/test', { path: { recipe: recipe! }, body })
  }
  usePolled(test, 2 * whileTesting, `${recipe} ${draft} ${needsTest}`)
  return tested
}

interface DraftOptions {
  recipe: string
  draft: string
  /** The product has an active version to compare with. */
  isActive: boolean
  user: User
}

/** Returns what a draft gains and loses against the active version, as a paragraph. */
export function useDraftMistakes({ recipe, draft, isActive, user }: DraftOptions) {
  const countsOf = ({ value }: ReturnType<typeof useSummary>) => value?.summary?.mistakes
  const now = countsOf(useSummary(recipe, { draft, tester: user }))
  // The product's header tests the active version.
  const interval = now?.pending ? whileTesting : undefined
  const before = countsOf(useSummary(isActive ? recipe : undefined, { interval }))
  if (!now || now.bad + now.good + now.pending + now.notHeldOut + now.refusedBad === 0) return null
  return (
    <p className="draft-mistakes">
      <MistakeCounts now={now} before={before ?? undefined} />
    </p>
  )
}
