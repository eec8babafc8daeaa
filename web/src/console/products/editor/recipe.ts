// What the forms read from a recipe, and the edits that touch several of its keys. Pure functions. The text may be
// wrong in any way, so nothing here trusts a type: only the node says what is valid.
import { parseCell } from '../../../state/cell.ts'
import type { Point, Size } from '../../../viewer/geometry.ts'
import type { Template, Unsaved } from '../try/api.ts'
import {
  nestKeys,
  parse,
  removeValue,
  renameKey,
  setValue,
  valueAt,
  type Path,
} from './yamlEdit.ts'

export type Recipe = Record<string, unknown>

export const isMapping = (value: unknown): value is Recipe => value?.constructor === Object

export function parseRecipe(yaml: string): Recipe | undefined {
  const data = parse(yaml)
  return isMapping(data) ? data : undefined
}

export function listAt(recipe: Recipe, path: Path): unknown[] {
  const value = valueAt(recipe, path)
  return Array.isArray(value) ? value : []
}

export function keysAt(recipe: Recipe, path: Path): string[] {
  const value = valueAt(recipe, path)
  return isMapping(value) ? Object.keys(value) : []
}

export function textAt(recipe: Recipe, path: Path): string {
  const value = valueAt(recipe, path) ?? ''
  return typeof value === 'object' ? '' : String(value)
}

/** A path as the node names it in a problem, such as regions[2].box. */
export const fieldOf = (path: Path) =>
  path.map((key, i) => (typeof key === 'number' ? `[${key}]` : `${i ? '.' : ''}${key}`)).join('')

export const keyOf = (template: Template) => template.name.replace(/\.[^.]*$/, '')

export const shapeLists = {
  region: ['regions'],
  pattern: ['reference', 'patterns'],
  mask: ['reference', 'mask'],
} satisfies Record<string, Path>

export type ShapeKind = keyof typeof shapeLists

export interface Outline {
  /** Of a box: top left, top right, bottom right, bottom left. Empty if the text has none. */
  corners: Point[]
  isBox: boolean
}

/** A region, a locator pattern, or a piece of the mask. */
export interface Shape extends Outline {
  /** Its field, such as regions[2]. */
  id: string
  kind: ShapeKind
  index: number
  path: Path
  /** The value of a region's key of this name. See grid.ts. */
  repeat?: unknown
  /** If a region stands for each object of another region, that region's name. Such a shape has no corners. */
  finder?: string
}

export const isNumbers = (value: unknown, length: number): value is number[] =>
  Array.isArray(value) && value.length === length && value.every(Number.isFinite)

export const boxOutline = ([x1, y1, x2, y2]: number[]): Outline => ({
  isBox: true,
  corners: [
    { x: x1, y: y1 },
    { x: x2, y: y1 },
    { x: x2, y: y2 },
    { x: x1, y: y2 },
  ],
})

/** Left, top, right, bottom. */
export function boundsOf({ corners }: Outline): number[] {
  const xs = corners.map(({ x }) => x)
  const ys = corners.map(({ y }) => y)
  return [Math.min(...xs), Math.min(...ys), Math.max(...xs), Math.max(...ys)]
}

function outlineAt(recipe: Recipe, path: Path): Outline {
  const box = valueAt(recipe, [...path, 'box'])
  if (isNumbers(box, 4)) return boxOutline(box)
  const corners = listAt(recipe, [...path, 'polygon']).filter((corner) => isNumbers(corner, 2))
  return { isBox: false, corners: corners.map(([x, y]) => ({ x, y })) }
}

export const shapesOf = (recipe: Recipe): Shape[] =>
  (Object.keys(shapeLists) as ShapeKind[]).flatMap((kind) =>
    listAt(recipe, shapeLists[kind]).map((_, index) => {
      const path = [...shapeLists[kind], index]
      const repeat = valueAt(recipe, [...path, 'repeat'])
      const finder = textAt(recipe, [...path, 'each', 'of']) || undefined
      return { id: fieldOf(path), kind, index, path, repeat, finder, ...outlineAt(recipe, path) }
    }),
  )

/** The template to which a shape is limited, among those with these keys. Empty: it is on all. */
export function templateOf(recipe: Recipe, { kind, path }: Shape, keys: string[]): string {
  const key = textAt(recipe, [...path, kind === 'region' ? 'view' : 'template'])
  return keys.includes(key) ? key : ''
}

const outlineKeys = (outline: Outline) =>
  outline.isBox
    ? { box: boundsOf(outline) }
    : { polygon: outline.corners.map(({ x, y }) => [x, y]) }

export function setOutline(yaml: string, path: Path, outline: Outline): string {
  const [[key, value]] = Object.entries(outlineKeys(outline))
  const other = outline.isBox ? 'polygon' : 'box'
  return removeValue(setValue(yaml, [...path, key], value), [...path, other])
}

/** The stem itself, or else with the first free number. A number at its end is replaced. */
export function freeName(stem: string, taken: string[]): string {
  let name = stem
  for (let n = 2; taken.includes(name); n++) name = `${stem.replace(/-\d+$/, '')}-${n}`
  return name
}

export const regionTexts = (recipe: Recipe, key: string) =>
  listAt(recipe, ['regions']).map((_, i) => textAt(recipe, ['regions', i, key]))

/** Appends a shape. A region gets a free name. A pattern or a mask turns the locator on. */
export function addShape(yaml: string, kind: ShapeKind, outline: Outline, keys: Recipe): string {
  const recipe = parseRecipe(yaml)!
  const list = shapeLists[kind]
  const stem = textAt(keys, ['name']) || 'region-1'
  const named = kind === 'region' ? { name: '', ...keys } : { ...keys }
  const entry: Recipe = { ...named, box: undefined, polygon: undefined, ...outlineKeys(outline) }
  if (kind === 'region') entry.name = freeName(stem, regionTexts(recipe, 'name'))
  const isReady =
    kind === 'region' || (kind === 'mask' && isLocator(textAt(recipe, ['reference', 'align'])))
  const located = isReady ? yaml : setAlign(yaml, 'rigid')
  return setValue(
    located,
    [...list, listAt(recipe, list).length],
    JSON.parse(JSON.stringify(entry)),
  )
}

/** The node refuses a tool without a region, so a tool goes with its last one. */
function dropIfUnused(yaml: string, tool: string): string {
  const used = regionTexts(parseRecipe(yaml)!, 'tool').includes(tool)
  return used || !tool ? yaml : removeValue(yaml, ['tools', tool])
}

/** Sets or clears one value for the PLC. A cleared value leaves a gap, because the PLC reads the others by position. */
export function setPlcValue(yaml: string, position: number, entry?: Recipe): string {
  let text = setValue(yaml, ['plc_values', position], entry ?? 'none')
  const entries = listAt(parseRecipe(text)!, ['plc_values'])
  while (entries.pop() === 'none') text = removeValue(text, ['plc_values', entries.length])
  return text
}

/** Finds the entries of a list or mapping that name a region. cell is the end of a cell's name, such as -r2c3. */
function entriesNaming<Key extends string | number>(
  yaml: string,
  region: Path,
  group: Path,
  keysOf: (recipe: Recipe, group: Path) => Key[],
) {
  const recipe = parseRecipe(yaml)!
  const name = textAt(recipe, [...region, 'name'])
  return keysOf(recipe, group).flatMap((key) => {
    const path = [...group, key, 'region']
    const named = textAt(recipe, path)
    const matches = name && (named === name || parseCell(named)?.region === name)
    return matches ? [{ key, path, cell: named.slice(name.length) }] : []
  })
}

const plcValuesIn = (yaml: string, region: Path) =>
  entriesNaming(yaml, region, ['plc_values'], (recipe, group) => [...listAt(recipe, group).keys()])

/** A region's tool, if no other region uses that tool. The page shows the two as one check with one name. */
export function ownToolOf(recipe: Recipe, region: Path): string | undefined {
  const tool = textAt(recipe, [...region, 'tool'])
  const users = regionTexts(recipe, 'tool').filter((it) => it === tool)
  return users.length === 1 && keysAt(recipe, ['tools']).includes(tool) ? tool : undefined
}

/** The regions that stand for each object of the region at a path. */
function objectRegionsOf(recipe: Recipe, region: Path): Shape[] {
  const name = textAt(recipe, [...region, 'name'])
  return shapesOf(recipe).filter(({ finder }) => finder === name)
}

/** Renames a region and its own tool. Every key that names the region follows it. */
export function renameCheck(yaml: string, region: Path, to: string): string {
  const recipe = parseRecipe(yaml)!
  const challengeParts = entriesNaming(yaml, region, ['challenge', 'parts'], keysAt)
  const objects = objectRegionsOf(recipe, region).map(({ path }) => ({
    path: [...path, 'each', 'of'],
    cell: '',
  }))
  const renamed = [...plcValuesIn(yaml, region), ...challengeParts, ...objects].reduce(
    (text, { path, cell }) => setValue(text, path, to + cell),
    setValue(yaml, [...region, 'name'], to),
  )
  const tool = ownToolOf(recipe, region)
  const otherTools = keysAt(recipe, ['tools']).filter((it) => it !== tool)
  return tool ? renameTool(renamed, tool, freeName(to, otherTools)) : renamed
}

/** The checks of a finder's objects go with the finder. They come later in the list, so its path stays valid. */
export function removeShape(yaml: string, { kind, index, path }: Shape): string {
  const recipe = parseRecipe(yaml)!
  const tool = textAt(recipe, [...path, 'tool'])
  const alone = objectRegionsOf(recipe, path)
    .filter((it) => it.index > index)
    .reduceRight((text, it) => removeShape(text, it), yaml)
  const unsent = plcValuesIn(alone, path).reduce((text, it) => setPlcValue(text, it.key), alone)
  const rest = dropIfUnused(removeValue(unsent, path), tool)
  const lastOfMask = kind === 'mask' && listAt(parseRecipe(rest)!, shapeLists.mask).length === 0
  return lastOfMask ? removeValue(rest, ['reference', 'mask_margin_px']) : rest
}

export const isLocator = (align: string) => align === 'rigid' || align === 'silhouette'

const locatorKeys = [
  'max_shift_px',
  'max_angle_deg',
  'symmetry',
  'mask',
  'mask_margin_px',
  'window',
  'fixtures',
]

/** The keys of the section "reference" that each alignment allows. */
const alignKeys: Record<string, string[]> = {
  translation: ['max_shift_px', 'unseen_margin_px'],
  rigid: [...locatorKeys, 'min_score', 'patterns'],
  silhouette: [...locatorKeys, 'silhouette_threshold', 'area_px', 'length_px', 'paint_background'],
}

/** Sets reference.align, and removes the keys that the node refuses with it. */
export function setAlign(yaml: string, align: string): string {
  const refused = Object.values(alignKeys)
    .flat()
    .filter((key) => !alignKeys[align]?.includes(key))
  const aligned = setValue(yaml, ['reference', 'align'], align)
  return refused.reduce((text, key) => removeValue(text, ['reference', key]), aligned)
}

/** Names a folder for the recipe's first template, which also fixes the size that its pixels refer to. */
export function addReference(yaml: string, { width, height }: Size): string {
  const recipe = parseRecipe(yaml)!
  if (valueAt(recipe, ['reference', 'folder'])) return yaml
  const named = setValue(yaml, ['reference', 'folder'], `${textAt(recipe, ['name'])}-template`)
  const sized = valueAt(recipe, ['image', 'size'])
  return sized ? named : setValue(named, ['image', 'size'], [width, height])
}

/** The path of a tool's settings. The tool '' is the model and classes of a recipe without tools. */
export const toolPath = (tool: string): Path => (tool ? ['tools', tool] : [])

export const toolsOf = (recipe: Recipe) =>
  recipe.model === undefined ? keysAt(recipe, ['tools']) : ['']

export const modelOf = (recipe: Recipe, tool: string) =>
  textAt(recipe, [...toolPath(tool), 'model'])

/** Whether a tool is a classifier with fewer than the two classes that it needs. */
export function lacksClasses(recipe: Recipe, tool: string): boolean {
  const classes = valueAt(recipe, [...toolPath(tool), 'sort'])
  return Array.isArray(classes) && classes.length < 2
}

export interface NewTool {
  /** A number is added if the recipe has that name already. */
  name: string
  /** model is a free name for a model that is still to be taught. */
  settings(model: string): Recipe
}

/**
 * Makes the model of a recipe without tools its first tool, so that nothing goes unchecked. Its region is the mask,
 * which must lie within each frame in any case, or else the whole image.
 */
export function toTools(yaml: string, { width, height }: Size): string {
  const recipe = parseRecipe(yaml)!
  if (recipe.model === undefined) return yaml
  if (recipe.sort || recipe.detector) {
    // The labels and the values for the PLC know such a model's whole image as the region "image".
    const keys = ['model', 'sort', 'unsure', 'detector', 'objects', 'classes'].filter(
      (key) => key in recipe,
    )
    const tool = recipe.sort ? 'kind' : String(recipe.detector)
    const whole = boxOutline([0, 0, width, height])
    return addShape(nestKeys(yaml, keys, 'tools', tool), 'region', whole, { name: 'image', tool })
  }
  const mask = shapesOf(recipe).filter(({ kind }) => kind === 'mask')
  const outlines = mask.length > 0 ? mask : [boxOutline([0, 0, width, height])]
  return outlines.reduce(
    (text, outline) => addShape(text, 'region', outline, { name: 'whole', tool: 'surface' }),
    nestKeys(yaml, ['model', 'classes'], 'tools', 'surface'),
  )
}

/** Sets what a region is for: one of the tools, or include or exclude. */
export function setPurpose(
  yaml: string,
  region: Path,
  key: 'tool' | 'kind',
  value: string,
): string {
  const before = textAt(parseRecipe(yaml)!, [...region, 'tool'])
  const other = key === 'tool' ? 'kind' : 'tool'
  const changed = removeValue(setValue(yaml, [...region, key], value), [...region, other])
  return dropIfUnused(changed, before)
}

/** Gives a region of a recipe with tools a new tool. models are the names that its model must not take. */
export function addTool(yaml: string, region: Path, preset: NewTool, models: string[]): string {
  const recipe = parseRecipe(yaml)!
  const tool = freeName(preset.name, toolsOf(recipe))
  const stem = `${textAt(recipe, ['name']).slice(0, 40)}-${tool}`.toLowerCase()
  const taken = [...models, ...toolsOf(recipe).map((other) => modelOf(recipe, other))]
  const model = freeName(stem.replace(/[^a-z0-9_-]+/g, '-').replace(/^[_-]+/, ''), taken)
  const settings = preset.settings(model)
  return setPurpose(setValue(yaml, ['tools', tool], settings), region, 'tool', tool)
}

export const renameTool = (yaml: string, from: string, to: string) =>
  regionTexts(parseRecipe(yaml)!, 'tool').reduce(
    (text, tool, i) => (tool === from ? setValue(text, ['regions', i, 'tool'], to) : text),
    renameKey(yaml, ['tools', from], to),
  )

/** For each model, a text that changes when the model would be shown other crops. It must then be taught again. */
export function cropsOf({ yaml, templates }: Pick<Unsaved, 'yaml' | 'templates'>) {
  const recipe = parseRecipe(yaml) ?? {}
  const shapes = shapesOf(recipe)
  const align = textAt(recipe, ['reference', 'align'])
  const located = isLocator(align) && [
    templates.map(({ sha256, file }) => sha256 ?? [file?.name, file?.size]),
    shapes.filter(({ kind }) => kind === 'mask').map(({ corners }) => corners),
    valueAt(recipe, ['reference', 'mask_margin_px']),
    ...(align === 'silhouette' ? [textAt(recipe, ['reference', 'silhouette_threshold'])] : []),
    ...(valueAt(recipe, ['reference', 'paint_background']) === true ? ['painted'] : []),
  ]
  const entries = toolsOf(recipe).map((tool) => {
    const model = modelOf(recipe, tool)
    const own = shapes.filter(({ path }) => {
      const name = textAt(recipe, [...path, 'tool'])
      return name && modelOf(recipe, name) === model
    })
    const places = own.map((shape) => {
      if (shape.finder) {
        const keys = ['margin_px', 'upright']
        return JSON.stringify(keys.map((key) => valueAt(recipe, [...shape.path, 'each', key])))
      }
      // The model of a divided region knows each cell by a name that begins with the region's name.
      const isDivided = isMapping(shape.repeat) && !('pitch_px' in shape.repeat)
      const name = isDivided ? [textAt(recipe, [...shape.path, 'name'])] : []
      return JSON.stringify([boundsOf(shape), shape.repeat, ...name])
    })
    return [model, JSON.stringify([located, places.sort()])]
  })
  return Object.fromEntries(entries) as Record<string, string | undefined>
}

const durationUnits: Record<string, number> = { us: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 36e5 }

/** The milliseconds of a duration such as 1m30s. */
export const millisecondsOf = (duration: string) =>
  [...duration.matchAll(/([\d.]+)(us|ms|s|m|h)/g)].reduce(
    (sum, [, number, unit]) => sum + Number(number) * durationUnits[unit],
    0,
  )

/** What a frame that shows the template with this key would state. */
export const factsOf = (recipe: Recipe, key: string) =>
  listAt(recipe, ['views']).map(String).includes(key) ? { view: key } : { reference: key }
