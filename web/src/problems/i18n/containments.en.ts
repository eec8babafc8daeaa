// Why the node refuses to search for affected parts.
import type { Params, Sentences } from './sentences.ts'

const fields: Params = { line: 'line', station: 'station', lot: 'lot', recipe: 'product' }

export const containments = {
  CONTAINMENT_UNKNOWN_NAME: (p: Params) =>
    `No part has the ${fields[p.field] ?? 'name'} “${p.name}”, so nothing would be examined. ` +
    (p.similar ? `Did you mean ${p.similar}?` : 'Check the name.'),
  CONTAINMENT_MATCHES_NOTHING:
    'No part of this product matches the lot, line, station and time together, so nothing would be examined. Widen the time, or leave a field empty.',
} satisfies Sentences
