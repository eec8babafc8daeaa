// Explains a verdict to an operator.
import { displayName } from '../auth/api.ts'
import {
  builtInLabel,
  classLabelOf,
  regionLabel,
  type Language,
  type Texts,
} from '../i18n/index.ts'
import { describeProblem, finestCode, type Problem } from '../problems/sentence.ts'
import {
  counts,
  isSpotCheck,
  operatorOf,
  parseVerdict,
  type CalledDefect,
  type Disposition,
  type ReviewItem,
  type Verdict,
} from '../state/item.ts'
import { kindOf } from '../state/kind.ts'
import type { Judgement, Result, ToolValue, WrongCount } from '../wire.gen.ts'
import { formatExpected, formatFailure } from './values.ts'

/** A judgement, or a verdict that was announced to the line. */
type Evidence = Pick<Judgement, 'verdict' | 'reason'> & Partial<Judgement>

/** What keeps one judgement from passing, apart from its defects. */
export function causeIn({ verdict, reason, cause, detail = '' }: Evidence): Problem | undefined {
  if (cause) return { ...cause, text: detail }
  if (verdict === 'VERDICT_PASS' || reason === 'DEFECT') return
  return { code: reason || 'INTERNAL', text: detail }
}

/** What keeps a frame from passing, apart from its defects and the operators' decisions. */
export function causeOf({
  effective,
  judgements,
  announced,
  key,
  frame,
}: Result): Problem | undefined {
  if (effective?.reason === 'CONTAINED') return { code: 'CONTAINED' }
  const causes = [...judgements.filter(counts), ...announced].flatMap((it) => causeIn(it) ?? [])
  const cause = causes.find(({ code }) => code === 'STATION_STOPPED') ?? causes.at(0)
  const subjects = { station: key ? `${key.line}/${key.station}` : '', recipe: frame?.recipe ?? '' }
  return cause && { ...cause, params: { ...subjects, ...cause.params } }
}

/** A few words for a cause or a reason, such as "Image too dark". An unknown code stays as it is. */
export function causeLabel(cause: Problem, t: Texts) {
  const code = finestCode(cause)
  return Object.hasOwn(t.causes, code) ? t.causes[code as keyof Texts['causes']] : code
}

/** Puts the name of a check's region before a text, if there is a region. */
export const inRegion = (region: string | undefined, text: string, t: Texts) =>
  region ? t.inCheck(regionLabel(t, region), text) : text

/** The sentence for a cause, with its remedy. */
export const describeCause = (cause: Problem, t: Texts, language: Language) =>
  inRegion(cause.params?.region, describeProblem(cause, language), t)

interface DescribedDefect {
  class: string
  region: string
  score: number
  value?: ToolValue | null
  count?: WrongCount | null
}

/**
 * A defect with its check, value and limit, such as "bore: Edge deviation 0.29 mm, limit 0.08".
 * The plant's name for a fault comes first, as in "Underfilled (level: Position 12 px, limit 30)".
 * The score is shown only with the threshold that it has reached.
 */
export function describeDefect(
  defect: DescribedDefect,
  t: Texts,
  labelOf: (kind: string) => string,
  threshold?: number,
): string {
  const { region, value, count, score } = defect
  const kind = kindOf(defect)
  if (kind !== defect.class && labelOf(kind) !== builtInLabel(kind, t)) {
    const detail = value ? inRegion(region, formatFailure(value, t), t) : regionLabel(t, region)
    return t.valueIn(labelOf(kind), detail)
  }
  let text = kind === defect.class ? labelOf(kind) : classLabelOf(defect, t)
  if (value) {
    text = formatFailure(value, t)
  } else if (count) {
    text = `${labelOf(count.class)} (${t.counted(count.found, formatExpected(count))})`
  } else if (threshold) {
    text = t.withThreshold(t.withScore(text, score.toFixed(2)), threshold.toFixed(2))
  }
  return inRegion(region, text, t)
}

export const distinct = (texts: string[]) => [...new Set(texts)].join('; ')

type LabelOf = (kind: string, tool: string) => string

/** Only a defect with a score has a threshold. A value has limits, and a wrong print or code has neither. */
function explainDefects(defects: CalledDefect[], t: Texts, labelOf: LabelOf): string {
  const scored = defects.filter((it) => it.hasScore && !it.value)
  const failing = scored.filter(({ verdict }) => verdict === 'FAIL').length
  const others = defects
    .filter((it) => !scored.includes(it))
    .map((it) => describeDefect(it, t, (kind) => labelOf(kind, it.tool)))
  return distinct([...others, t.calledDefects(failing, scored.length - failing)].filter(Boolean))
}

/** A summary of what the checks found. The sentence for a cause is shown apart from it. */
export function explainVerdict(
  item: ReviewItem,
  t: Texts,
  labelOf: LabelOf = (kind) => builtInLabel(kind, t),
): string {
  if (item.defects.length > 0) return explainDefects(item.defects, t, labelOf)
  const cause = causeOf(item.result)
  if (cause) return t.inCheck(causeLabel(cause, t), t.checkPart)
  if (!item.result.judgements.some(({ verdict }) => verdict === 'VERDICT_PASS')) return t.checkPart
  return isSpotCheck(item) ? t.spotCheckHint : t.allPassed
}

/** What to say about a frame that has neither a cause nor a defect that stands. */
export function explainClean(item: ReviewItem, t: Texts): string {
  if (!item.decidedByOperator || item.verdict !== 'FAIL') return t.noDefects
  return item.defects.length > 0 ? t.judgedBadAsWhole : t.judgedBad
}

const strictestFirst: Verdict[] = ['FAIL', 'UNDETERMINED', 'REVIEW', 'PASS']

/** The verdict that explainVerdict explains. It is that of the inspection, whatever people have decided since. */
export function inspectionVerdict({ result, dispositions, verdict }: ReviewItem): Verdict {
  const announced = result.announced.at(0)
  if (result.effective?.reason === 'CONTAINED') return verdict
  if (announced) return parseVerdict(announced.verdict)
  if (dispositions.length === 0) return verdict
  const judged = result.judgements.filter(counts).map((it) => parseVerdict(it.verdict))
  return strictestFirst.find((it) => judged.includes(it)) ?? verdict
}

/** The authors of some of an item's dispositions, each once. */
export const namesOf = (item: ReviewItem, dispositions: Disposition[]) =>
  [...new Set(dispositions.map((it) => displayName(operatorOf(item, it) ?? '')))].join(', ')
