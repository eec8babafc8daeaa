import { useState } from 'react'
import { parseVerdict, type Verdict } from '../../state/item.ts'
import { usePolled } from '../../ui/hooks.ts'
import type { TestItem } from '../../wire.gen.ts'
import type { StripImage } from '../products/try/api.ts'
import type { Judged } from '../products/try/Filmstrip.tsx'
import { isForTeaching, labelOf, type Entry } from './images.ts'
import { countMistakes, mistakeOf, type Counted } from './mistakes.ts'
import { readResults } from './useCollection.ts'
import type { StripImages } from './useStripImages.ts'

/** Milliseconds. */
const pollInterval = { busy: 3000, idle: 30_000 }

const truths = { good: 'TRUTH_GOOD', bad: 'TRUTH_DEFECTIVE', unlabelled: 'TRUTH_UNDECIDED' }

/** The verdict by which the node has counted an image, unless the image has got another label since. */
function keptVerdict(entry: Entry | undefined, item: TestItem): Verdict | undefined {
  if (!entry || entry.outcome === 'TEST_OUTCOME_PENDING') return
  if (labelOf(entry.item) !== labelOf(item)) return
  return entry.outcome === 'TEST_OUTCOME_MISSED' ? 'PASS' : parseVerdict(entry.verdict!)
}

/** How the node would count an image that the editor has tried. */
export function countedAs(tried: Pick<Judged, 'verdict' | 'counted'> | undefined, item: TestItem) {
  if (tried?.counted?.label !== truths[labelOf(item)]) return { verdict: tried?.verdict }
  const { verdict, isNotHeldOut, markedObjects, missedObjects } = tried.counted
  return { verdict, isNotHeldOut, markedObjects, missedObjects }
}

interface Options {
  collection: StripImages
  judged: Judged[]
  /** The number of the active revision, if there is one. */
  revision?: number
  /** The editor shows an edit or a draft, and not the active version. */
  isChanged: boolean
  /** The edit has a model that the active version lacks. */
  hasNewModel: boolean
  isFitted(item: TestItem): boolean
}

/** The mistakes on the filmstrip's images. For the active version, they come from the same test as those of the header. */
export function useStripMistakes({ collection, judged, revision, isChanged, ...edit }: Options) {
  const { name, images, itemOf, user } = collection
  const labels = images.map((it) => itemOf(it).id + labelOf(itemOf(it))).join()
  const [isBusy, setBusy] = useState(false)
  const load = async () => {
    if (!revision || !user.canChange) return
    const { entries, summary } = await readResults(name)
    setBusy(Boolean(summary.mistakes?.pending))
    return { revision, byID: new Map(entries.map((it) => [it.item.id, it])) }
  }
  const interval = pollInterval[isBusy ? 'busy' : 'idle']
  const { value } = usePolled(load, interval, `${name} ${revision} ${labels}`)
  const kept = value?.revision === revision ? value?.byID : undefined
  const tried = new Map(judged.map((it) => [it.image, it]))

  const before: Counted[] = []
  const now = new Map<StripImage, Counted>()
  for (const image of images) {
    const item = itemOf(image)
    const entry = kept?.get(item.id)
    const label = labelOf(item)
    const verdict = keptVerdict(entry, item)
    const wasNotHeldOut =
      entry?.source === 'SCORE_SOURCE_LEARNED' && entry.outcome === 'TEST_OUTCOME_CORRECT'
    const { markedObjects, missedObjects } = entry ?? {}
    before.push({ label, verdict, isNotHeldOut: wasNotHeldOut, markedObjects, missedObjects })
    const counted = countedAs(tried.get(image), item)
    now.set(image, {
      hasObjects: tried.get(image)?.regions.some(({ objects }) => objects.length > 0),
      label,
      ...(!isChanged && verdict ? before.at(-1) : counted),
      isFitted: edit.isFitted(item),
      isTaught:
        /HELD_OUT|LEARNED/.test(entry?.source ?? '') || (edit.hasNewModel && isForTeaching(item)),
      isFromLine: entry?.source === 'SCORE_SOURCE_RECORDED',
    })
  }
  return {
    now: countMistakes([...now.values()]),
    before: isChanged ? countMistakes(before) : undefined,
    of: (image: StripImage) => mistakeOf(now.get(image)!),
  }
}

export type StripMistakes = ReturnType<typeof useStripMistakes>
