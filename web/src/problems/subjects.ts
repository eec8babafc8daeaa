// Decides where a warning is shown, and which warnings have the same cause. Pure functions.
import type { Problem } from './sentence.ts'

/** Selects warnings. A field that is absent or empty selects all. */
export interface Subject {
  line?: string
  station?: string
  recipe?: string
  codes?: readonly string[]
  /** The codes that the view already shows in another way. */
  except?: readonly string[]
}

export function concerns({ code = '', params = {} }: Problem, subject: Subject): boolean {
  const { line, station, recipe, codes, except } = subject
  if (except?.includes(code) || (codes && !codes.includes(code))) return false
  // A warning about a whole line also concerns each of its stations.
  if (line && params.production_line) return params.production_line === line
  if (line && !params.station?.startsWith(`${line}/`)) return false
  if (station && !params.station?.endsWith(`/${station}`)) return false
  // A warning that names a station and a recipe belongs to the station.
  return !recipe || (params.recipe === recipe && !params.station)
}

/** Returns one copy of a warning for each product that it concerns, for example because the products share a model. */
export function onePerProduct(warning: Problem): Problem[] {
  const others = warning.params?.other_recipes?.split(',') ?? []
  const copies = others.map((recipe) => ({ ...warning, params: { ...warning.params, recipe } }))
  return [warning, ...copies]
}

export const concernsNode = ({ params }: Problem) => !params?.station && !params?.recipe

function causeOf({ code, params = {}, text }: Problem): string {
  // Each model on each node notices the same lamp, with a slightly different percentage.
  if (code === 'LIGHT_CHANGED') return [code, params.station, params.camera].join()
  // Both of these ask for a bad part.
  const isUntested = code === 'RECIPE_UNPROVEN' || code === 'MODEL_UNVALIDATED'
  if (isUntested && params.recipe) return `untested ${params.recipe}`
  return [code, params.station ?? params.recipe, text].join()
}

/** Keeps the first warning of each cause. */
export function onePerCause(warnings: Problem[]): Problem[] {
  const causes = warnings.map(causeOf)
  return warnings.filter((_, i) => causes.indexOf(causes[i]) === i)
}
