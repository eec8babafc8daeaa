// The URL's fragment, "#VIEW[/PATH][?PARAMS]", is the page's state. The node serves the page at "/" only.
import { useMemo, useSyncExternalStore } from 'react'
import type { Query } from '../api/routes.ts'
import { fromLocalTime } from '../i18n/time.ts'
import { parseKind } from '../state/kind.ts'

export type Params = Record<string, string | undefined>
export interface Route {
  view: string
  path: string
  params: Params
}

export const filterNames = [
  'serial',
  'line',
  'station',
  'recipe',
  'class',
  'lot',
  'field',
  'day',
  'from',
  'to',
  'verdict',
  'interlock',
  'decision',
  'view',
  'reference',
  'area',
  'challengeParts',
] as const
/** Selects the results of a list. See "Links" in docs/how-to/review.md. */
export type Filter = Partial<Record<(typeof filterNames)[number], string>>

export function parseRoute(fragment: string): Route {
  const [, view, path = '', query = ''] = /^#?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(fragment)!
  // A plus sign stays one: serials and time zones contain it, and an MES may not escape it.
  return followMove({
    view: view || 'queue',
    path: safeDecode(path),
    params: Object.fromEntries(new URLSearchParams(query.replaceAll('+', '%2B'))),
  })
}

/** "#start", to which the node's log links, is New product. */
function followMove(route: Route): Route {
  if (route.view !== 'start') return route
  return { view: 'products', path: '', params: { ...route.params, new: '' } }
}

function safeDecode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** The link to a view. Empty parameters are left out. */
export function href(view: string, params: Params = {}): string {
  const query = Object.entries(params)
    .flatMap(([name, value]) => (value ? [`${name}=${encodeURIComponent(value)}`] : []))
    .join('&')
  return `#${view}${query && `?${query}`}`
}

/** A template tag that escapes each value as one segment of a link. */
export const path = (parts: TemplateStringsArray, ...values: (string | number)[]) =>
  String.raw({ raw: parts }, ...values.map(encodeURIComponent))

/** Opens a view. With replace, the Back button skips the present one. */
export function navigate(view: string, params: Params = {}, replace = false): void {
  if (replace) location.replace(href(view, params))
  else location.hash = href(view, params)
}

const onHashChange = (changed: () => void) => {
  addEventListener('hashchange', changed)
  return () => removeEventListener('hashchange', changed)
}

export function useRoute(): Route {
  const fragment = useSyncExternalStore(onHashChange, () => location.hash)
  return useMemo(() => parseRoute(fragment), [fragment])
}

export const filterOf = (params: Params): Filter =>
  Object.fromEntries(filterNames.flatMap((name) => (params[name] ? [[name, params[name]]] : [])))

/** The plant's midnight, a number of days after a day. A malformed day is returned as it is, for the node to refuse. */
function midnight(day: string, days: number): string {
  const date = new Date(Date.parse(`${day}T00:00Z`) + days * 86400_000)
  return Number.isNaN(date.getTime()) ? day : fromLocalTime(date.toISOString().slice(0, 16))
}

/** The node's parameter `stopped` for each value of the filter `interlock`. It refuses any other value. */
const stoppedParameter: Params = { stopped: 'true', clear: 'false' }

/** A filter as parameters of GET /v1/results. matchesLocalFilter applies the criteria that the node cannot. */
export function toApiFilter(filter: Filter): URLSearchParams {
  const params = {
    serial: filter.serial,
    line: filter.line,
    station: filter.station,
    recipe: filter.recipe,
    lot: filter.lot,
    field: filter.field,
    defect_class: filter.decision === 'escape' ? '' : parseKind(filter.class).class, // no model called a missed defect
    from: fromLocalTime(filter.from) || (filter.day && midnight(filter.day, 0)),
    to: fromLocalTime(filter.to) || (filter.day && midnight(filter.day, 1)),
    products: filter.challengeParts === 'none' || undefined,
  } satisfies Query<'GET /v1/results'>
  const verdicts = filter.verdict?.split(',').map((v) => ['verdict', v]) ?? []
  const stopped = stoppedParameter[filter.interlock ?? ''] ?? filter.interlock
  return new URLSearchParams(
    [...Object.entries({ ...params, stopped }), ...verdicts].flatMap(([name, value]) =>
      value ? [[name, `${value}`]] : [],
    ),
  )
}
