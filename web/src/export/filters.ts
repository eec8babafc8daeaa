import { apiFilter, type Filter } from '../app/route.ts'

/** The filters of a list that the export of a table does not take over. */
export function ignoredFilters(f: Filter, table: string) {
  const takesClass = table !== 'parts' && apiFilter(f).has('defect_class')
  return (['verdict', 'decision', 'class', 'view', 'reference', 'area'] as const).filter(
    (name) => f[name] && !(name === 'class' && takesClass),
  )
}
