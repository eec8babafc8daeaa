// What the page knows of one board: what was called on it, and what people said of that. Pure functions.
import type * as wire from '../wire.ts'

export type Verdict = 'PASS' | 'FAIL' | 'REVIEW' | 'UNDETERMINED'
export type Kind =
  'real' | 'false_call' | 'escape' | 'withdrawn' | 'inconclusive' | 'judged_good' | 'judged_bad'

/** A word on a board. Its fields are those of Word in results.proto. */
export interface Word {
  id: string
  kind: Kind
  judgement: number
  defectId: number
  comment: string
  of: string
  /** Of an escape: what it is and where. */
  class: string
  code: string
  box: wire.Box | null
  /** Of a recorded one: the id of its bulk decision. */
  bulk?: string
}

/** A called defect. A late or second judgement of the board finds the same defect again: then it has several members. */
export interface Call {
  members: { judgement: number; defectId: number }[]
  class: string
  code: string
  severity: number
  score: number
  box: wire.Box
  mask?: wire.Mask
  mm?: wire.Box
  region: string
  unit: string
  verdict: Verdict
}

export interface Board {
  id: string
  calls: Call[]
  /** As the node has them, in the order of recording. */
  words: Word[]
  verdict: Verdict
  /** True where the verdict is a person's. */
  decided: boolean
  /** True where nothing but called defects speaks against the board: with all of them false calls it passes. */
  explained: boolean
  /** The camera repeated an earlier image, so the node refuses "good". As inspection.Result.Frozen has it. */
  frozen: boolean
  received: number
  result: wire.Result
}

export const verdictOf = (name: string): Verdict => {
  const v = name.replace('VERDICT_', '')
  return v === 'PASS' || v === 'FAIL' || v === 'REVIEW' ? v : 'UNDETERMINED'
}

export function toBoard(r: wire.Result): Board {
  const spoke = r.judgements.filter((j) => j.role !== 'ROLE_SHADOW')
  return {
    id: r.id,
    calls: callsOf(r),
    words: r.dispositions.map((d) => ({
      id: d.id,
      kind: d.kind as Kind,
      judgement: d.judgement,
      defectId: d.defectId,
      comment: d.comment,
      of: d.of,
      class: d.class,
      code: d.code,
      box: d.box,
      bulk: d.bulk,
    })),
    verdict: verdictOf(r.effective?.verdict ?? ''),
    decided: r.effective?.source === 'SOURCE_OPERATOR',
    explained:
      spoke.length > 0 &&
      r.announced.every((a) => a.source === 'SOURCE_MODEL') &&
      spoke.every(
        (j) =>
          j.source === 'SOURCE_MODEL' &&
          (verdictOf(j.verdict) === 'PASS' ||
            (verdictOf(j.verdict) !== 'UNDETERMINED' && j.defects.some((d) => d.called))),
      ),
    frozen: r.judgements.some((j) => j.reason === 'REPEATED_IMAGE' || j.facts?.repeated),
    received: Date.parse(r.received ?? ''),
    result: r,
  }
}

function callsOf(r: wire.Result): Call[] {
  const calls: Call[] = []
  r.judgements.forEach((j, judgement) => {
    if (j.role === 'ROLE_SHADOW') return
    for (const d of j.defects) {
      if (!d.called || !d.box) continue
      const member = { judgement, defectId: d.id }
      const same = calls.find(
        (c) =>
          c.class === d.class &&
          c.members.every((m) => m.judgement !== judgement) &&
          overlap(c.box, d.box!) > 0.5,
      )
      if (same) {
        same.members.push(member)
        if (d.score > same.score)
          Object.assign(same, { score: d.score, verdict: verdictOf(d.verdict) })
      } else {
        calls.push({
          members: [member],
          class: d.class,
          code: d.code,
          severity: d.severity,
          score: d.score,
          box: d.box,
          mask: d.mask ?? undefined,
          mm: d.boxMm ?? undefined,
          region: d.region,
          unit: d.unit,
          verdict: verdictOf(d.verdict),
        })
      }
    }
  })
  return calls.sort((a, b) => b.score - a.score)
}

/** Intersection over union. */
export function overlap(a: wire.Box, b: wire.Box): number {
  const w = Math.min(a.x2, b.x2) - Math.max(a.x1, b.x1),
    h = Math.min(a.y2, b.y2) - Math.max(a.y1, b.y1)
  if (w <= 0 || h <= 0) return 0
  const area = (x: wire.Box) => (x.x2 - x.x1) * (x.y2 - x.y1)
  return (w * h) / (area(a) + area(b) - w * h)
}

/** The words that count: without those that were taken back, and without the withdrawals. As inspection.Standing has it. */
export function standing(words: Word[]): Word[] {
  const gone = new Set<number>()
  for (let i = words.length - 1; i >= 0; i--) {
    if (words[i].kind !== 'withdrawn') continue
    if (!gone.has(i)) {
      const at = words.findIndex((w, n) => n < i && w.id === words[i].of)
      if (at >= 0) gone.add(at)
    }
    gone.add(i)
  }
  return words.filter((_, i) => !gone.has(i))
}

/** What was said of a board, by the node's words and those on their way to it. */
export interface Said {
  /** The ruling word on the whole board. */
  whole?: Word
  /** Of each call, in the order of Board.calls. */
  calls: (Word | undefined)[]
  /** Defects that nobody called and a person drew. */
  missed: Word[]
  /** A person has still to decide. */
  open: boolean
}

export function said(b: Board, sending: Word[]): Said {
  const known = new Set(b.words.map((w) => w.id))
  const onTheWay = sending.filter((w) => !known.has(w.id))
  const stand = standing([...b.words, ...onTheWay])
  const whole = stand.findLast(
    (w) => w.kind === 'judged_good' || w.kind === 'judged_bad' || w.kind === 'inconclusive',
  )
  const calls = b.calls.map((c) => {
    const words = c.members.map((m) =>
      stand.findLast(
        (w) =>
          (w.kind === 'real' || w.kind === 'false_call') &&
          w.judgement === m.judgement &&
          w.defectId === m.defectId,
      ),
    )
    return words.includes(undefined) ? undefined : words[0]
  })
  const missed = stand.filter((w) => w.kind === 'escape')
  // Until the node has all words its verdict is guessed from them.
  const settled =
    onTheWay.length === 0
      ? b.verdict === 'PASS' || b.decided
      : calls.some((w) => w?.kind === 'real') || missed.length > 0 || b.explained
  return {
    whole,
    calls,
    missed,
    open: !whole && !b.result.superseded && (calls.includes(undefined) || !settled),
  }
}

export const authorOf = (b: Board, w: Word) =>
  b.result.dispositions.find((d) => d.id === w.id)?.operator

export const isOfCall = (kind: Kind) => kind === 'real' || kind === 'false_call'

/** Other people's decisions that new ones by an author would overrule. */
export function overruled(b: Board, author: string, words: Word[]): Word[] {
  const contradicts = (mine: Word, theirs: Word) => {
    if (mine.kind === theirs.kind) return false
    if (isOfCall(mine.kind) && isOfCall(theirs.kind))
      return mine.judgement === theirs.judgement && mine.defectId === theirs.defectId
    const kinds = [mine.kind, theirs.kind]
    if (kinds.includes('false_call')) return mine.kind === 'judged_bad' && b.verdict === 'PASS'
    return (
      kinds.includes('judged_good') ||
      (mine.kind === 'inconclusive' && theirs.kind === 'judged_bad')
    )
  }
  return standing(b.words).filter(
    (theirs) => authorOf(b, theirs) !== author && words.some((mine) => contradicts(mine, theirs)),
  )
}

/** Names a state of a result, with dispositions that are still on their way and so have no revision yet. */
export const stateOf = (r: wire.Result, sending: Word[] = []) =>
  JSON.stringify([
    r.frame?.serial,
    r.judgements.length,
    r.announced.length,
    ...new Set([...r.dispositions, ...sending].map((w) => w.id)),
  ])
