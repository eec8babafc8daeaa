// A defect's kind is its class. That of a failed value also has the region and the value's name, as in
// "above_limit rim/diameter". That of a missing edge has the region, as in "edge_not_found level".
// Mirrors inspection.Defect.Kind. Pure functions.

export interface HasKind {
  class?: string
  region?: string
  /** The value that failed, or its name. */
  value?: { name: string } | string | null
}

export function kindOf({ class: name = '', region, value }: HasKind): string {
  if (name === 'edge_not_found' && region) return `${name} ${region}`
  const valueName = typeof value === 'string' ? value : value?.name
  // An operator may have given the defect another class.
  return valueName && /^(above|below)_limit$/.test(name) ? `${name} ${region}/${valueName}` : name
}

export function parseKind(kind = ''): { class: string; region?: string; value?: string } {
  const match =
    /^((?:above|below)_limit) (.+)\/([^/]+)$/.exec(kind) ?? /^(edge_not_found) (.+)$/.exec(kind)
  return match ? { class: match[1], region: match[2], value: match[3] } : { class: kind }
}

/** Whether a filter's class or kind selects a defect. */
export const isOfKind = (defect: HasKind, wanted?: string) =>
  defect.class === wanted || kindOf(defect) === wanted
