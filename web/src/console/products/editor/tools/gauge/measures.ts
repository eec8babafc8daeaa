// What a gauge can measure, and the settings from which the proposal for each measure starts.
import { isMapping, textAt, type Recipe } from '../../recipe.ts'
import { firstFeatures, widths } from './Features.tsx'

export const ofCircle = ['diameter', 'centre_x', 'centre_y']
export const ofPair = ['distance', 'angle']
const ofEdge = ['position', 'edge_angle']

/** The diameter of the innermost edge. */
export const bore = 'bore'
/** The largest width, with the key `thread`. */
export const thread = 'thread'

/** Whether the gauge also looks for burrs and chips. */
export const inspects = (gauge?: Recipe) => gauge?.max_deviation !== undefined

export const measuresOf = (gauge: Recipe) =>
  inspects(gauge)
    ? ['diameter', bore, ...widths, thread, ...ofPair, 'centre_x', 'centre_y', ...ofEdge]
    : [...ofEdge, ...ofCircle, ...widths, ...ofPair]

/** The entry of measuresOf that describes a gauge. */
export function chosenMeasure(gauge: Recipe): string {
  const measure = textAt(gauge, ['measure'])
  if (!inspects(gauge)) return measure
  if (isMapping(gauge.thread)) return thread
  return measure === 'diameter' && textAt(gauge, ['caliper', 'pick']) === 'last' ? bore : measure
}

/** Without `min_contrast`, the node tries all channels and polarities. If it finds nothing, no part passes. */
export function firstCalipers(measure: string, bounds: number[], ring = 0.6): Recipe {
  const start = () => ({ object: 'dark', grey_outside: [0, 255] })
  const common = { measure, unit: 'px', nominal: 0, tolerance: 0.1, caliper: { pick: 'first' } }
  if (ofCircle.includes(measure)) return { ...common, ...start(), caliper: { pick: 'first', ring } }
  if (!ofPair.includes(measure)) return { ...common, ...start(), direction_deg: 90 }
  const { from, to } = firstFeatures(bounds)
  const side = measure === 'angle' && { side: 'clockwise' }
  return { ...common, ...side, from: { ...from, ...start() }, to: { ...to, ...start() } }
}

/** Like firstCalipers, for a gauge that looks for burrs and chips. It searches its whole box for a circle. */
export function firstInspection(measure: string, bounds: number[]): Recipe {
  if (measure === bore) {
    const caliper = { pick: 'last', min_contrast: 20 }
    return { ...firstInspection('diameter', bounds), object: 'any', caliper }
  }
  if (measure === thread) {
    const keys = { pitch: 10, pitch_tolerance: 1, max_root: 1, crests: 3 }
    return { ...firstInspection('largest_width', bounds), thread: keys }
  }
  return { ...firstCalipers(measure, bounds), caliper: { pick: 'first' }, max_deviation: 0.1 }
}

/** The settings for another measure. The search stays as it is if both measures use the same edge or circle. */
export function withMeasure(now: Recipe, measure: string, bounds: number[]): Recipe {
  if (inspects(now)) return firstInspection(measure, bounds)
  const first = firstCalipers(measure, bounds)
  const related = [ofEdge, ofCircle].find((it) => it.includes(measure))
  if (!related?.includes(String(now.measure))) return first
  const { object, direction_deg, arc_deg, grey_outside, grey_inside } = now
  const caliper = { ...(now.caliper as Recipe), datum: undefined }
  const search = { object, direction_deg, arc_deg, grey_outside, grey_inside, caliper }
  return JSON.parse(JSON.stringify({ ...first, ...search }))
}
