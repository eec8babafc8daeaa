// Chooses the texts of a language, and formats values in it.
import { parseCell } from '../state/cell.ts'
import { parseKind } from '../state/kind.ts'
import type { Stop } from '../state/stop.ts'
import { membersOf } from '../state/versions.ts'
import type { ModelRef, Problem } from '../wire.gen.ts'
import { en, type Texts } from './en.ts'
import { plantZone } from './time.ts'
import { zh } from './zh.ts'

export { formatDateTime } from './time.ts'
export type { Texts }
export type Language = 'en' | 'zh'

export const languageTag = (language: Language) => (language === 'zh' ? 'zh-CN' : 'en')

const localeOf = (language: Language) => (language === 'zh' ? 'zh-CN' : 'en-GB')

/** The texts with a recipe's noun for a part. A noun in another language is not used: it would be inside a sentence. */
export function textsFor(language: Language, nouns: Record<string, string> = {}): Texts {
  const noun = Object.entries(nouns).find(([tag]) => tag.toLowerCase().startsWith(language))?.[1]
  return language === 'zh' ? zh(noun || '工件') : en(noun || 'part')
}

/** The label in this language, else the English one, else the fallback. */
export function pickLabel(
  labels: Record<string, string> | undefined,
  language: Language,
  fallback: string,
): string {
  const findTag = (prefix: string) =>
    Object.keys(labels ?? {}).find((tag) => tag.toLowerCase().startsWith(prefix))
  const tag = findTag(language) ?? findTag('en')
  return (tag && labels?.[tag]) || fallback
}

/** The built-in label of a defect's class, without its region. A level that was not found says on which side it lies. */
export const classLabelOf = (defect: { class: string; fill?: string }, t: Texts) =>
  defect.class === 'edge_not_found' && defect.fill
    ? lookUp(t.fills, defect.fill)
    : lookUp({ ...t.builtInClasses, ...t.commonClasses }, defect.class)

/** The label of a class or kind that the node calls or the page offers, or else the name. */
export function builtInLabel(kind: string, t: Texts): string {
  const { region = '', value, class: name } = parseKind(kind)
  const label = classLabelOf(parseKind(kind), t)
  if (!value) return region ? t.valueIn(label, regionLabel(t, region)) : label
  const describe = name === 'above_limit' ? t.failedValue.above : t.failedValue.below
  return describe(valueName(value, t), regionLabel(t, region))
}

/** A region's name, with the row and the column in words if it is a cell of a repeated region. */
export function regionLabel(t: Texts, name: string): string {
  const cell = parseCell(name)
  return cell ? t.cell(cell.region, cell.row, cell.column) : name
}

/** A defect's region, and the number of its object if it has one. */
export const placeLabel = (t: Texts, { region, object }: { region: string; object: number }) =>
  object ? t.objectOf(object, region) : regionLabel(t, region)

/** The name of a tool's value in words, such as "Colour difference" for delta_e. */
export function valueName(name: string, t: Texts): string {
  const ofClass = /^objects_(.+)$/.exec(name)
  if (ofClass) {
    return t.objectsOfClass(ofClass[1])
  }
  return lookUp(t.valueNames, name).replaceAll('_', ' ')
}

const lookUp = (labels: Record<string, string>, name: string) =>
  Object.hasOwn(labels, name) ? labels[name] : name

/** Why a part is stopped, in a few words. It names the station at which the reason arose, if that is another one. */
export function stopLabel({ code = '', params }: Stop, t: Texts): string {
  const reasons: Record<string, string | undefined> = t.stop.reasons
  const reason = reasons[code] ?? t.stop.otherReason
  return params?.origin_station ? t.stop.at(reason, params.origin_station) : reason
}

/** A model's label in words: "gum@1" becomes "gum, version 1". */
export function modelTitle(label: string, t: Texts): string {
  const [name, version] = label.split('@')
  return version ? t.withVersion(name, version) : name
}

/** Each model of a reference with its version. */
export const formatModels = (ref: ModelRef, t: Texts) =>
  membersOf(ref)
    .map(({ name, version }) => t.withVersion(name, version))
    .join(' · ')

export const formatTime = (at: string | number, language: Language) =>
  new Date(at).toLocaleTimeString(localeOf(language), { timeZone: plantZone() })

/** Like toFixed, but a negative number that rounds to zero loses its sign. Use it for every number that can be negative. */
export const formatFixed = (number: number, decimals: number) =>
  Number(number.toFixed(decimals)).toFixed(decimals)

/** A duration in the largest unit that fits. */
export function formatAge(milliseconds: number, t: Texts): string {
  const seconds = Math.max(0, Math.round(milliseconds / 1000))
  if (seconds < 60) return t.seconds(seconds)
  if (seconds < 3600) return t.minutes(Math.floor(seconds / 60))
  if (seconds < 86400) return t.hours(Math.floor(seconds / 3600))
  return t.days(Math.floor(seconds / 86400))
}

/** A measured time or its limit, rounded to what a person can use. */
export function formatDuration(milliseconds: number, t: Texts): string {
  if (milliseconds < 999.5) return `${Math.round(milliseconds)} ms`
  const round = (n: number) => Number(n.toFixed(n < 10 ? 1 : 0))
  if (milliseconds < 59_500) return t.seconds(round(milliseconds / 1000))
  const minutes = milliseconds / 60_000
  return minutes < 59.5 ? t.minutes(round(minutes)) : t.hours(round(minutes / 60))
}

/** A message of the node in the page's language. */
export function formatProblem(problem: Problem | null | undefined, t: Texts): string {
  const text = t.problems[problem?.code ?? ''] ?? t.otherProblem
  return typeof text === 'string' ? text : text(problem!.subject)
}
