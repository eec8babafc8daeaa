// Settings that a tool takes from the template. See ADR 0175.
import type { ProposalQuestion } from '../../../wire.gen.ts'
import { tryImage, type Wanted } from '../try/api.ts'
import { isMapping, parseRecipe, type Outline, type Recipe } from './recipe.ts'
import type { ShownTemplate } from './useTemplate.ts'
import { removeValue, setValue, valueAt, type Path } from './yamlEdit.ts'

/** The chosen option of each question, by their ids. */
export type Answers = Record<string, string>

export interface Proposal {
  /** A JSON merge patch for the tool's settings. */
  patch: Recipe
  questions: ProposalQuestion[]
}

/** Tries the template with a recipe that has only one tool, which works while the rest of the product is unfinished. */
export function tryAlone(
  template: ShownTemplate,
  tool: Recipe,
  { corners }: Outline,
  wanted: Wanted,
  signal?: AbortSignal,
) {
  const yaml = JSON.stringify({
    name: 'proposal',
    budget: '1m',
    image: { size: [template.bitmap!.width, template.bitmap!.height] },
    px_per_mm: template.scale || undefined,
    regions: [{ name: 'new', tool: 'new', polygon: corners.map(({ x, y }) => [x, y]) }],
    tools: { new: tool },
  })
  const facts = { optics: template.optics, ...wanted }
  return tryImage({ yaml, templates: [], models: [] }, template.image!, signal, facts)
}

/** Asks for new settings with which the template passes a tool. Throws the reason if none suit. */
export async function askProposal(
  template: ShownTemplate,
  tool: Recipe,
  outline: Outline,
  signal: AbortSignal,
  answers?: Answers,
): Promise<Proposal> {
  const wanted = { propose: true, answers }
  const { sketches, judgement } = await tryAlone(template, tool, outline, wanted, signal)
  const { proposal, refusal, questions } = sketches[0] ?? {}
  if (!proposal) throw new Error(refusal || judgement.detail)
  return { patch: JSON.parse(proposal), questions }
}

/** The answers that a person has given, which are those that differ from the default. */
export const answersTo = (questions: ProposalQuestion[]): Answers =>
  Object.fromEntries(
    questions.filter((it) => it.chosen !== it.options[0].id).map((it) => [it.id, it.chosen]),
  )

const patched = (yaml: string, path: Path, patch: Recipe): string =>
  Object.entries(patch).reduce((text, [key, value]) => {
    if (value === null) return removeValue(text, [...path, key], path.length)
    return isMapping(value)
      ? patched(text, [...path, key], value)
      : setValue(text, [...path, key], value)
  }, yaml)

/** Where the proposed value of a setting at tools.NAME.KIND.KEY or image.KEY is noted. */
const noteOf = (setting: Path) =>
  setting[0] === 'image' ? setting.toSpliced(1, 0, 'proposed') : setting.with(2, 'proposed')

const canBeProposed = (setting: Path) =>
  setting[0] === 'image' ? setting.length === 2 : setting[0] === 'tools' && setting.length > 3

/** Applies a proposal to the settings at tools.NAME.KIND, and marks these of their keys as proposed. */
export function applyProposal(yaml: string, path: Path, patch: Recipe, marked: string[]): string {
  const text = patched(yaml, path, patch)
  const settings = valueAt(parseRecipe(text), path)
  // After the first proposal, a setting that the patch leaves alone may be a person's choice.
  const before = parseRecipe(yaml)!
  const isFirst = !valueAt(before, noteOf(path))
  return marked.map(pathOfKey).reduce(
    (noted, key) => {
      const value = valueAt(settings, key)
      const isNew = isFirst || valueAt(patch, key) !== undefined
      const isMarked = value !== undefined && (isNew || isProposed(before, [...path, ...key]))
      return isMarked ? setValue(noted, [...noteOf(path), ...key], value) : noted
    },
    setValue(text, noteOf(path), {}),
  )
}

/** The path of a key such as from.grey_inside.0. */
export const pathOfKey = (key: string): Path =>
  key.split('.').map((step) => (/^\d+$/.test(step) ? Number(step) : step))

/** Writes a setting, and marks it as proposed. */
export const setProposed = (yaml: string, setting: Path, value: unknown) =>
  setValue(setValue(yaml, setting, value), noteOf(setting), value)

/** Applies a merge patch to the settings at tools.NAME.KIND, and marks all that it writes as proposed. */
export const patchProposed = (yaml: string, path: Path, patch: Recipe) =>
  patched(patched(yaml, path, patch), noteOf(path), patch)

/** Removes a setting's mark, so that a typed value stays a person's choice even if it equals the proposed one. */
export function unmark(yaml: string, setting: Path): string {
  if (!canBeProposed(setting)) return yaml
  const note = noteOf(setting)
  if (valueAt(parseRecipe(yaml), note) === undefined) return yaml
  // The other end of a range keeps its mark, and therefore its position.
  return typeof note.at(-1) === 'number'
    ? setValue(yaml, note, 'typed')
    : removeValue(yaml, note, setting[0] === 'image' ? 0 : 3)
}

/** Whether a setting still has the value that was proposed. */
export function isProposed(recipe: Recipe, setting: Path): boolean {
  if (!canBeProposed(setting)) return false
  const proposed = valueAt(recipe, noteOf(setting))
  return proposed !== undefined && String(proposed) === String(valueAt(recipe, setting))
}

/** Writes a setting in another unit or scale. A proposed setting stays marked. */
export function convertSetting(yaml: string, setting: Path, value: number): string {
  const text = setValue(yaml, setting, value)
  return isProposed(parseRecipe(yaml)!, setting) ? setValue(text, noteOf(setting), value) : text
}
