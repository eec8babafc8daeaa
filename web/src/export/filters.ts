import { toApiFilter, type Filter } from '../app/route.ts'

/** The filters of a list that the export of a table does not take over. */
export function ignoredFilters(listFilter: Filter, table: string) {
  // Of a failed value, the export takes only the class.
  const takesClass =
    table !== 'parts' && toApiFilter(listFilter).get('defect_class') === listFilter.class
  return (['verdict', 'decision', 'class', 'view', 'reference', 'area'] as const).filter(
    (name) => listFilter[name] && !(name === 'class' && takesClass),
  )
}
