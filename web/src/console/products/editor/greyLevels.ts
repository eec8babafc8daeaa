// Measures the grey levels of a count tool's objects in the recipe's templates, and never in a production frame.
import { apiURL } from '../../../api/routes.ts'
import { parseVerdict } from '../../../state/item.ts'
import type { RegionResult } from '../../../wire.gen.ts'
import { tryImage, type Template } from '../try/api.ts'
import { fetchImage } from '../try/Stage.tsx'
import { keyOf, shapesOf, templateOf, textAt, type Recipe } from './recipe.ts'
import { valueAt } from './yamlEdit.ts'

/** By this share the light may change. */
const lightMargin = 0.25
/** Grey levels, for objects so dark that a share of their level is less than the noise. */
const noiseMargin = 5

/**
 * For each template, a recipe that has only this tool without its grey levels, or '' if the tool has no region there.
 * Such a recipe needs no locator and no model, so it works while the rest of the product is unfinished.
 */
export function probesOf(recipe: Recipe, tool: string, templates: Template[]): string[] {
  const keys = templates.map(keyOf)
  const count = { ...(valueAt(recipe, ['tools', tool, 'count']) as Recipe), grey: undefined }
  const own = shapesOf(recipe).filter(({ path }) => textAt(recipe, [...path, 'tool']) === tool)
  return keys.map((key) => {
    const regions = own
      .filter((shape) => ['', key].includes(templateOf(recipe, shape, keys)))
      .map(({ corners }, i) => ({
        name: `r${i}`,
        tool: 'count',
        polygon: corners.map(({ x, y }) => [x, y]),
      }))
    const probe = {
      name: recipe.name,
      budget: '1m',
      image: { size: 'any' },
      regions,
      tools: { count: { count } },
    }
    return regions.length > 0 ? JSON.stringify(probe) : ''
  })
}

/**
 * Returns [low, high] with the margins. Returns nothing unless the templates pass their probes, because the tool may
 * otherwise have measured the background.
 */
export async function measureGreyLevels(
  probes: string[],
  templates: Template[],
  signal: AbortSignal,
) {
  const regions: RegionResult[] = []
  for (const [i, { name, sha256, file }] of templates.entries()) {
    if (!probes[i]) continue
    const image =
      file ??
      (await fetchImage(apiURL('/v1/templates/{sha256}', { path: { sha256: sha256! } }), signal))
    const probe = { yaml: probes[i], templates: [], models: [] }
    const { judgement } = await tryImage(probe, { file: new File([image], name) }, signal)
    if (parseVerdict(judgement.verdict) !== 'PASS') return undefined
    regions.push(...judgement.regions)
  }
  const levels = regions
    .flatMap(({ values }) => values)
    .filter(({ name }) => name === 'darkest_grey' || name === 'brightest_grey')
    .map(({ number }) => number!)
  if (levels.length === 0) return undefined
  return [
    Math.max(Math.floor((1 - lightMargin) * Math.min(...levels)) - noiseMargin, 0),
    Math.min(Math.ceil((1 + lightMargin) * Math.max(...levels)) + noiseMargin, 255),
  ]
}
