// Explains a verdict to an operator.
import type { Texts } from '../i18n/index.ts'
import { counts, isSpotCheck, type ReviewItem } from '../state/item.ts'

/** By inspection.Reason. */
const causes: Record<string, keyof Texts['causes'] | 'late'> = {
  IMAGE_LIMITS: 'quality',
  REPEATED_IMAGE: 'frozen',
  ALIGNMENT: 'position',
  IMAGE: 'image',
  IMAGE_TOO_LARGE: 'image',
  SOURCE_GAP: 'image',
  REFERENCE: 'setup',
  UNKNOWN_CLASS: 'setup',
  UNKNOWN_RECIPE: 'setup',
  CHANGEOVER: 'setup',
  MODEL_NOT_READY: 'setup',
  UNCONFIRMED: 'unconfirmed',
  DEADLINE: 'late',
  OVERLOADED: 'late',
}

/** As inspection.WrongLength. No box shows this fault, so it is explained even if defects were called. */
const wrongLength = 'the part has a wrong length'

export function explainVerdict(item: ReviewItem, t: Texts): string {
  const { defects, result } = item
  if (result.effective?.reason === 'CONTAINED') return t.containedCause
  if (item.stopped) return t.stopped
  if (result.judgements.some((j) => counts(j) && j.detail.includes(wrongLength))) {
    return `${t.causes.wrongLength} ${t.checkPart}`
  }
  if (defects.length > 0) {
    const failing = defects.filter((defect) => defect.verdict === 'FAIL').length
    return t.calledDefects(failing, defects.length - failing)
  }

  const evidence = [...result.judgements.filter(counts), ...result.announced]
  const objection = evidence.find(({ verdict }) => verdict !== 'VERDICT_PASS')
  if (evidence.length > 0 && !objection) return isSpotCheck(item) ? t.spotCheckHint : t.causes.none

  const cause = causes[objection?.reason ?? ''] ?? 'other'
  return `${cause === 'late' ? t.notJudgedInTime : t.causes[cause]} ${t.checkPart}`
}
