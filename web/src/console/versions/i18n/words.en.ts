// The English words for a change of a recipe.
import { byValue, count } from '../../../i18n/helpers.ts'
import { keys } from '../../../problems/i18n/keys.en.ts'

export const words = {
  none: 'No setting changes.',
  adds: (what: string) => `Adds ${what}`,
  removes: (what: string) => `Removes ${what}`,
  replaces: (what: string) => `Replaces ${what}`,
  renames: (from: string, to: string) =>
    `Renames “${from}” to “${to}”. Recorded results keep the old name.`,
  check: (name: string, summary: string) => `the check “${name}” (${summary})`,
  wholeImage: (model: string) => `the check of the whole image by the model “${model}”`,
  region: (name: string) => `the box “${name}”`,
  template: (name: string) => `the template ${name}`,
  modelVersion: (name: string, before: string, after: string) =>
    `Model ${name}: version ${before} → ${after}`,
  objects: (n: number) => count(n, 'object'),
  finder: 'finds the objects',
  classes: (n: number) => count(n, 'class', 'classes'),
  of: (subject: string, change: string) => `${subject}: ${change}`,
  redrawn: (what: string) => `${what} drawn differently`,
  drawn: 'drawn',
  unset: 'not set',
  on: 'on',
  off: 'off',
  kinds: byValue({
    model: 'by a model',
    count: 'a count',
    brightness: 'brightness',
    colour_area: 'the area of a colour',
    colour: 'colour',
    text: 'print',
    code: 'a code',
  }),
  keys: byValue({ ...keys, 'caliper.min_contrast': 'threshold' }),
}
