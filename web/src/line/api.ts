// What the line view reads from the node. Names and meaning: docs/statistics.md.
import { fetchJSON, toQuery } from '../api/http.ts'
import type { Params } from '../app/route.ts'
import type { Box, ListResults, Recipe, Result } from '../wire.ts'

export interface Outcomes {
  real: number
  falseCalls: number
  undecided: number
  missed: number
}

export interface Figures {
  parts: {
    pass: number
    review: number
    fail: number
    undetermined: number
    firstRuns: number
    firstPass: number
    escaped: number
    retested: number
  }
  firstPassYield: number | null
  yieldAfterReview: number | null
  failedShare: number | null
  falseCallShare: number | null
  called: number
  defects: Outcomes
  answers?: { count: number; late: number; p99Ms: number; budgetMs: number }
}

export interface Group
  extends
    Figures,
    Partial<
      Record<
        'line' | 'station' | 'recipe' | 'lot' | 'class' | 'code' | 'view' | 'reference',
        string
      >
    > {
  from: string
  to: string
  area?: Box
  limits?: { lower: number; upper: number; beyond: boolean }
}

export interface Report {
  from: string
  to: string
  now: string
  total: Figures
  groups: Group[]
}

export interface StationState {
  name: string
  /** Absent: it inspected nothing in this period. */
  figures?: Figures
  /** Its last frames, and when its last parts began; newest first. */
  frames: Result[]
  parts: string[]
}

export type NamedRecipe = Recipe & { ref: { name: string; revision: number } }

export const periods = ['shift', 'day', 'week'] as const

export interface LineData {
  /** The URL's parameters that it answers. */
  params: Params
  period: (typeof periods)[number]
  by: 'hour' | 'lot'
  lines: string[]
  /** Selects the results that the figures count. */
  filter: Params
  /** Frames of this period and of the one before that await review. */
  waiting: number[]
  samples: Report
  previous: Report
  classes: Group[]
  locations: Group[]
  stations: StationState[]
  recipes: NamedRecipe[]
}

const get = <T>(path: string, params: Params = {}) => fetchJSON<T>(`/v1/${path}?${toQuery(params)}`)
const stats = (params: Params) => get<Report>('stats', params)
const distinct = (names: (string | undefined)[]) =>
  [...new Set(names)]
    .filter((n) => n !== undefined)
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))

/** How many of a station's last parts give its rate. */
const rateParts = 20

async function loadStation(
  line: string,
  name: string,
  to: string,
  groups: Group[],
): Promise<StationState> {
  const last = { line, station: name, to, page_size: `${rateParts}` }
  const [{ results }, { parts }] = await Promise.all([
    get<ListResults>('results', last),
    get<{ parts: { first: string }[] }>('parts', last),
  ])
  return {
    name,
    figures: groups.find((group) => group.line === line && group.station === name),
    frames: results,
    parts: parts.map((p) => p.first),
  }
}

/** Hours, unless the URL says otherwise, or there are too few for a chart and lots give more. */
async function loadSamples(filter: Params, by?: string): Promise<Pick<LineData, 'by' | 'samples'>> {
  const load = async (by: LineData['by']) => ({ by, samples: await stats({ ...filter, by }) })
  if (by === 'hour' || by === 'lot') return load(by)
  const hours = await load('hour')
  const n = hours.samples.groups.length
  const lots = n < 3 && (await load('lot'))
  return lots && lots.samples.groups.length > n ? lots : hours
}

export async function loadLine(params: Params): Promise<LineData> {
  const period = periods.find((p) => p === params.period) ?? 'shift'
  // The first answer fixes the period, so that a change of shift cannot fall between two requests.
  const { from, to, groups } = await stats({ by: 'station', period, at: params.at })
  const before = { period: `last_${period}`, at: new Date(Date.parse(to) - 1).toISOString() }
  // A station that has stopped sending is still listed.
  const earlier = await stats({ ...before, by: 'station' })
  const known = [...groups, ...earlier.groups]
  const line = params.line || known[0]?.line
  const where = { line, station: params.station }
  const filter = { ...where, from, to }
  const [samples, previous, classes, locations, { recipes }, stations, ...open] = await Promise.all(
    [
      loadSamples(filter, params.by),
      stats({ ...where, ...before }),
      stats({ ...filter, by: 'class' }),
      stats({ ...filter, by: 'location' }),
      get<{ recipes: NamedRecipe[] }>('recipes'),
      Promise.all(
        distinct(known.filter((group) => group.line === line).map((group) => group.station)).map(
          (name) => loadStation(line!, name, to, groups),
        ),
      ),
      ...[filter, { ...where, from: earlier.from, to: from }].map((figures) =>
        get<ListResults>('results', { ...figures, open: 'true', page_size: '1' }),
      ),
    ],
  )
  const lines = distinct([line, ...known.map((group) => group.line)])
  const waiting = open.map((outcome) => outcome.left)
  return {
    params,
    period,
    lines,
    filter,
    waiting,
    ...samples,
    previous,
    classes: classes.groups,
    locations: locations.groups,
    stations,
    recipes,
  }
}
