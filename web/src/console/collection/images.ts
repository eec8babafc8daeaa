// What the page says of a collection's images. Names and meaning: proto/assay/v1/collections.proto. Pure functions.
import type { Size } from '../../viewer/geometry.ts'
import type {
  Box,
  CollectionImage,
  SourceCounts,
  TestItem,
  UpdateTestItemsRequest,
} from '../../wire.gen.ts'

/** An image of a named test set has no test result. */
export type Entry = Partial<CollectionImage> & { item: TestItem }

export const mistakenOutcomes = [
  'TEST_OUTCOME_MISSED',
  'TEST_OUTCOME_FLAGGED',
  'TEST_OUTCOME_NOT_JUDGED',
]

export function labelOf({ kind }: TestItem): 'good' | 'bad' | 'unlabelled' {
  if (kind === 'TEST_KIND_UNDECIDED') return 'unlabelled'
  return kind === 'TEST_KIND_DEFECT' || kind === 'TEST_KIND_ESCAPE' ? 'bad' : 'good'
}

/** Whether an image is bad, whatever its classes are. An image that only a class has made bad is of wrong_class. */
export const hasOtherFault = (item: TestItem) =>
  labelOf(item) === 'bad' && item.class !== 'wrong_class'

export const nameOf = (item: TestItem) =>
  item.serial || item.file.split('/').at(-1) || item.id.slice(0, 8)

export const isForTeaching = ({ use }: TestItem) => use === 'IMAGE_USE_TEACHING'

export const isReserved = ({ use }: TestItem) => use === 'IMAGE_USE_TESTING'

/** Whether an item's first label also makes it an image for teaching. A frame from the line is taught only on request. */
export const isNewFile = (item: TestItem) =>
  !item.result && labelOf(item) === 'unlabelled' && item.classes.length === 0 && !isReserved(item)

export const hasImage = ({ image }: TestItem) => image?.state === 'IMAGE_STATE_KEPT'

export const scoreOf = ({ score = -1 }: { score?: number }) => (score < 0 ? '' : score.toFixed(2))

/** The part of an image that shows all the marks, with enough around them to tell where on the part they lie. */
export function areaAround(marks: Box[], { width, height }: Size): Box {
  const xs = marks.flatMap(({ x1, x2 }) => [x1, x2])
  const ys = marks.flatMap(({ y1, y2 }) => [y1, y2])
  const extent = (edges: number[]) => Math.max(...edges) - Math.min(...edges)
  const side = Math.max(1.5 * extent(xs), 1.5 * extent(ys), Math.min(width, height) / 3)
  const span = (edges: number[], limit: number) => {
    const length = Math.min(Math.ceil(side), limit)
    const centred = Math.round(Math.min(...edges) + (extent(edges) - length) / 2)
    const start = Math.max(0, Math.min(centred, limit - length))
    return [start, start + length]
  }
  const [x1, x2] = span(xs, width)
  const [y1, y2] = span(ys, height)
  return { x1, y1, x2, y2 }
}

export const filters = {
  all: () => true,
  good: (item) => labelOf(item) === 'good',
  bad: (item) => labelOf(item) === 'bad',
  teaching: isForTeaching,
  testing: (item) => !isForTeaching(item) && labelOf(item) !== 'unlabelled',
  escape: ({ kind }) => kind === 'TEST_KIND_ESCAPE',
  falseCall: ({ kind }) => kind === 'TEST_KIND_FALSE_CALL',
} satisfies Record<string, (item: TestItem) => boolean>

/**
 * The active version's mistakes, under the sources that the parts have for a draft. Each row thus compares the same
 * parts, although a newly taught image is still a test image for the active version.
 */
export function countBaseline(ofDraft: Entry[], ofActive: Entry[]): SourceCounts[] {
  const sources = new Map(ofDraft.map(({ part, source }) => [part, source]))
  const parts = new Map<Entry['part'], Entry[]>()
  for (const it of ofActive) {
    const isJudged = /_(MISSED|FLAGGED|CORRECT)$/.test(it.outcome!)
    if (isJudged && it.source !== 'SCORE_SOURCE_LEARNED') {
      parts.set(it.part, [...(parts.get(it.part) ?? []), it])
    }
  }
  const isBad = (images: Entry[]) => images.some(({ item }) => filters.bad(item))
  const passes = (images: Entry[]) =>
    images.every((it) => it.verdict === 'VERDICT_PASS' || it.outcome === 'TEST_OUTCOME_MISSED')
  return [...new Set(sources.values())].map((source) => {
    const own = [...parts.values()].filter(([{ part }]) => sources.get(part) === source)
    const good = own.filter((it) => !isBad(it))
    const bad = own.filter(isBad)
    return {
      source: source!,
      good: good.length,
      flagged: good.filter((it) => !passes(it)).length,
      bad: bad.length,
      missed: bad.filter(passes).length,
    }
  })
}

interface Action {
  /** Without a change, the action removes the images. */
  change?: Pick<UpdateTestItemsRequest, 'truth' | 'use' | 'setBoxes'>
  appliesTo(item: TestItem): boolean
  /** The action could get a change past the gate, so it needs a reason for a bad image. */
  weakensGate?: boolean
}

export type ActionName = 'good' | 'bad' | 'teaching' | 'testing' | 'clearBoxes' | 'remove'

export const actions: Record<ActionName, Action> = {
  good: {
    change: { truth: 'TRUTH_GOOD' },
    appliesTo: (item) => !filters.good(item),
    weakensGate: true,
  },
  bad: { change: { truth: 'TRUTH_DEFECTIVE' }, appliesTo: (item) => !filters.bad(item) },
  teaching: {
    change: { use: 'IMAGE_USE_TEACHING' },
    appliesTo: filters.testing,
    weakensGate: true,
  },
  testing: {
    change: { use: 'IMAGE_USE_TESTING' },
    appliesTo: (item) => !isReserved(item),
  },
  clearBoxes: {
    change: { setBoxes: true },
    appliesTo: ({ boxes }) => boxes.length > 0,
    weakensGate: true,
  },
  remove: { appliesTo: () => true, weakensGate: true },
}
