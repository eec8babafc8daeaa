// A defect's kind is its class. That of a failed value also has the region and the value's name, as in
// "above_limit rim/diameter". That of a missing edge has the region, as in "edge_not_found level",
// and says so if a level's box is full or empty, as in "edge_not_found level/full".
// Mirrors inspection.Defect.Kind. Pure functions.

export interface HasKind {
  class?: string
  region?: string
  /** The value that failed, or its name. */
  value?: { name: string } | string | null
  /** The statistics give this as the value. */
  fill?: string
}

export function kindOf({ class: name = '', region, value, fill }: HasKind): string {
  const valueName = typeof value === 'string' ? value : value?.name
  if (name === 'edge_not_found' && region) {
    return [`${name} ${region}`, fill || valueName].filter(Boolean).join('/')
  }
  // An operator may have given the defect another class.
  return valueName && /^(above|below)_limit$/.test(name) ? `${name} ${region}/${valueName}` : name
}

interface Kind {
  class: string
  region?: string
  value?: string
  fill?: 'full' | 'empty'
}

export function parseKind(kind = ''): Kind {
  const failed = /^((?:above|below)_limit) (.+)\/([^/]+)$/.exec(kind)
  if (failed) return { class: failed[1], region: failed[2], value: failed[3] }
  const missing = /^(edge_not_found) (.+?)(?:\/(full|empty))?$/.exec(kind)
  if (!missing) return { class: kind }
  return { class: missing[1], region: missing[2], fill: missing[3] as Kind['fill'] }
}

/** Whether a filter's class or kind selects a defect. */
export const isOfKind = (defect: HasKind, wanted?: string) =>
  defect.class === wanted || kindOf(defect) === wanted
