// Says in words what differs between two versions of a recipe. It compares every key, so that a key for which the
// page has no word yet is still shown, under its own name.
import { keysAt, listAt, parseRecipe, textAt, type Recipe } from '../products/editor/recipe.ts'
import { valueAt } from '../products/editor/yamlEdit.ts'
import type { texts } from './i18n/index.ts'

type Words = typeof texts.en.words

export interface Version {
  /** Empty if the product does not exist yet. */
  yaml: string
  /** A file that is not uploaded yet has no SHA-256. */
  templates: { name: string; sha256?: string }[]
  /** The model versions, such as "lid@2". Absent if they are not known. */
  models?: string
}

export interface Change {
  kind: 'removes' | 'adds' | 'edits'
  text: string
}

const isMapping = (value: unknown): value is Recipe => value?.constructor === Object
const mappingOf = (value: unknown) => (isMapping(value) ? value : {})
const keysOf = (a: unknown, b: unknown) => Object.keys({ ...mappingOf(a), ...mappingOf(b) })

/** The paths of the values that differ. A list counts as one value. */
function differences(a: unknown, b: unknown, path: string[] = []): string[][] {
  const keys = [a, b].every((it) => it === undefined || isMapping(it)) ? keysOf(a, b) : []
  if (keys.length === 0) return JSON.stringify(a) === JSON.stringify(b) ? [] : [path]
  return keys.flatMap((key) => differences(mappingOf(a)[key], mappingOf(b)[key], [...path, key]))
}

/** Regions are keyed by name, so that removing the first does not seem to change all others. */
function normalise(yaml: string): Recipe {
  const recipe = parseRecipe(yaml) ?? {}
  const regions = Array.isArray(recipe.regions) ? recipe.regions.map(mappingOf) : []
  const tools = mappingOf(recipe.tools)
  for (const tool of Object.values(tools)) delete mappingOf(tool).proposed // it only marks fields of the editor
  delete mappingOf(recipe.image).proposed
  // A class is known by its number, so that a change names only the class that it concerns.
  for (const owner of [recipe, ...Object.values(tools).map(mappingOf)]) {
    if (!Array.isArray(owner.sort)) continue
    const classes = owner.sort.map(mappingOf)
    owner.sort = Object.fromEntries(
      classes.map(({ number, name, pass }) => [`#${number}`, [name, { passes: pass === true }]]),
    )
  }
  delete recipe.fitted_to // the counts say which images chose the settings
  delete mappingOf(recipe.reference).origins // a new template is reported anyway
  // The PLC reads its values by position, so each position is compared on its own.
  const sent = listAt(recipe, ['plc_values'])
    .map(mappingOf)
    .map(({ view, region, value }) => [view, region, value].filter(Boolean).join('/') || undefined)
  if (sent.length > 0) recipe.plc_values = Object.fromEntries(sent.entries())
  return { ...recipe, tools, regions: Object.fromEntries(regions.map((it) => [it.name, it])) }
}

/** A key may have a word of its own below a certain parent key. */
function wordFor(key: string, words: Words, parent = ''): string {
  const known = [`${parent}.${key}`, key].find((it) => Object.hasOwn(words.keys, it))
  return known ? words.keys[known]! : key.replaceAll('_', ' ')
}

function format(value: unknown, words: Words): string {
  if (value === undefined || value === null) return words.unset
  if (typeof value === 'boolean') return value ? words.on : words.off
  if (Array.isArray(value)) return `(${value.map((it) => format(it, words)).join(', ')})`
  if (!isMapping(value)) return String(value)
  return Object.entries(value)
    .map(([key, it]) => `${wordFor(key, words)} ${format(it, words)}`)
    .join(', ')
}

const unitsByKey: [RegExp, string][] = [
  [/^px_per_mm$/, 'px/mm'],
  [/area_px$/, 'px²'],
  [/_px$|^(box|size)$/, 'px'],
  [/_mm$/, 'mm'],
  [/_deg$/, '°'],
]

function unitAt(recipe: Recipe, path: string[]): string {
  const key = path.at(-1)!
  if (valueAt(recipe, path) === undefined) return ''
  const { measure, unit = '' } = mappingOf(valueAt(recipe, path.slice(0, -1)))
  if (key === 'max_deviation') return String(unit)
  if (['nominal', 'tolerance', 'min', 'max'].includes(key)) {
    return String(measure).endsWith('angle') ? '°' : String(unit)
  }
  return unitsByKey.find(([pattern]) => pattern.test(key))?.[1] ?? ''
}

/** The keys below these are names that a person chose. */
const namedGroups = ['tools', 'regions', 'classes']

/** For example "diameter: tolerance 0.03 → 0.05 mm". */
function describeEdit(before: Recipe, after: Recipe, path: string[], words: Words): string {
  const labels = path.flatMap((key, i) => {
    if (namedGroups.includes(path[i - 1])) return key === '*' ? [] : key
    const isToolKind = path[0] === 'tools' && i === 2 && path.length > 3 && key !== 'faults'
    return namedGroups.includes(key) || isToolKind ? [] : wordFor(key, words, path[i - 1])
  })
  const label = labels.pop() ?? ''
  const [old, now] = [before, after].map((it) => format(valueAt(it, path), words))
  const [oldUnit, unit] = [before, after].map((it) => unitAt(it, path))
  const isOutline = ['polygon', 'mask', 'patterns'].includes(path.at(-1)!)
  const isRedrawn = isOutline && ![old, now].includes(words.unset)
  const [from, to] = [old, now].map((it) => (isOutline && it !== words.unset ? words.drawn : it))
  const change = isRedrawn
    ? words.redrawn(label)
    : [label, from, oldUnit !== unit && oldUnit, '→', to, unit].filter(Boolean).join(' ')
  return labels.length > 0 ? words.of(labels.join(', '), change) : change
}

/** The kind of a tool, and for a gauge its size. */
function summarise(recipe: Recipe, name: string, words: Words): string {
  const tool = mappingOf(valueAt(recipe, ['tools', name]))
  if (tool.sort) return words.classes(keysAt(tool, ['sort']).length)
  const { nominal, tolerance } = mappingOf(tool.gauge)
  if (nominal !== undefined) {
    return `${nominal} ± ${tolerance} ${unitAt(recipe, ['tools', name, 'gauge', 'nominal'])}`
  }
  const { min, max, find_only } = mappingOf(tool.count)
  if (find_only) return words.finder
  if (min !== undefined && min === max) return words.objects(Number(min))
  return (
    Object.keys(tool)
      .map((key) => words.kinds[key])
      .find(Boolean) ?? name
  )
}

/** The checks and regions that only the first recipe has. A region that comes or goes with its check is not named again. */
function onlyIn(recipe: Recipe, other: Recipe, words: Words): string[] {
  const own = (group: string) =>
    Object.keys(mappingOf(recipe[group])).filter((name) => !valueAt(other, [group, name]))
  const tools = own('tools')
  const regions = own('regions').filter(
    (name) => !tools.includes(String(valueAt(recipe, ['regions', name, 'tool']))),
  )
  return [
    ...(recipe.model && !other.model ? [words.wholeImage(String(recipe.model))] : []),
    ...tools.map((name) => words.check(name, summarise(recipe, name, words))),
    ...regions.map(words.region),
  ]
}

function describeEdits(before: Recipe, after: Recipe, words: Words): string[] {
  const inBoth = (...path: string[]) => valueAt(before, path) && valueAt(after, path)
  return differences(before, after)
    .filter(([group, name]) => {
      if (group === 'tools' || group === 'regions') return inBoth(group, name)
      return group === 'model' || group === 'classes' ? inBoth('model') : true
    })
    .map((path) => describeEdit(before, after, path, words))
}

/**
 * Gives the renamed checks of `old` their new names, and describes each renaming. A check counts as renamed if a new
 * region has its place and its kind of tool.
 */
function followRenames(old: Recipe, now: Recipe, words: Words): string[] {
  const toolOf = (recipe: Recipe, region: string) => textAt(recipe, ['regions', region, 'tool'])
  const identity = (recipe: Recipe, region: string) => {
    const keys = keysAt(recipe, ['tools', toolOf(recipe, region)])
    const { box, polygon, view } = mappingOf(valueAt(recipe, ['regions', region]))
    return JSON.stringify([
      box,
      polygon,
      view,
      keys.find((it) => it === 'gauge' || words.kinds[it]),
    ])
  }
  const move = (group: string, from: string, to: string) => {
    if (valueAt(now, [group, from]) || !valueAt(old, [group, from]) || valueAt(old, [group, to])) {
      return false
    }
    const { [from]: entry, ...rest } = mappingOf(old[group])
    old[group] = { ...rest, [to]: entry }
    return true
  }
  return keysAt(old, ['regions']).flatMap((from) => {
    const to = keysAt(now, ['regions']).find(
      (it) => !valueAt(old, ['regions', it]) && identity(now, it) === identity(old, from),
    )
    if (!to || !move('regions', from, to)) return []
    const region = mappingOf(valueAt(old, ['regions', to]))
    region.name = to
    if (move('tools', toolOf(old, to), toolOf(now, to))) region.tool = toolOf(now, to)
    return words.renames(from, to)
  })
}

/** Names each model that has another version. A model that comes or goes is reported with its check. */
function describeModels(before: string, after: string, words: Words): string[] {
  const [old, now] = [before, after].map((all) => all.split(', ').map((it) => it.split('@')))
  return [...new Set(now.map(([name]) => name))].flatMap((name) => {
    const [from, to] = [old, now].map((all) =>
      all
        .filter((it) => it[0] === name)
        .map((it) => it[1])
        .join(', '),
    )
    return from && from !== to ? [words.modelVersion(name, from, to)] : []
  })
}

/** What is removed comes first. Of a new product, only the checks are listed. */
export function describeChanges(before: Version, after: Version, words: Words): Change[] {
  const old = normalise(before.yaml)
  const now = normalise(after.yaml)
  const edits = followRenames(old, now, words)
  const removed = onlyIn(old, now, words)
  const added = onlyIn(now, old, words)
  if (before.yaml) {
    edits.push(...describeEdits(old, now, words))
    for (const name of new Set([...before.templates, ...after.templates].map((it) => it.name))) {
      const [was, is] = [before, after].map(({ templates }) =>
        templates.find((it) => it.name === name),
      )
      if (!is) removed.push(words.template(name))
      else if (!was) added.push(words.template(name))
      else if (was.sha256 !== is.sha256) edits.push(words.replaces(words.template(name)))
    }
    if (before.models && after.models) {
      edits.push(...describeModels(before.models, after.models, words))
    }
  }
  return [
    ...removed.map((it): Change => ({ kind: 'removes', text: words.removes(it) })),
    ...added.map((it): Change => ({ kind: 'adds', text: words.adds(it) })),
    ...edits.map((text): Change => ({ kind: 'edits', text })),
  ]
}
