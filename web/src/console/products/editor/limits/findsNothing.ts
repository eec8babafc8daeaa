import type { Judgement } from '../../../../wire.gen.ts'

const notFound = ['edge_not_found', 'code_unread']
/** These values are near 0 if the check has found nothing. */
const amounts = ['coverage', 'count']

/** The checks that have found nothing to measure in an image. No limit could make such a check pass the image. */
export function checksThatFindNothing({ regions, defects }: Judgement): string[] {
  const empty = regions.filter(
    ({ name: region, cause, values }) =>
      cause?.code ||
      defects.some((it) => it.region === region && notFound.includes(it.class)) ||
      values.some(
        ({ name, number, min }) => amounts.includes(name) && (number ?? 0) < (min ?? 0) / 10,
      ),
  )
  return [...new Set(empty.map(({ tool }) => tool))]
}
