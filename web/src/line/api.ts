// What the line view reads from the node. Names and meaning: docs/reference/statistics.md.
import { call, nonEmpty, type Query } from '../api/routes.ts'
import type { Params } from '../app/route.ts'
import type {
  LineEvent,
  Recipe,
  Result,
  StatsFigures,
  StatsGroup,
  StatsReport,
} from '../wire.gen.ts'

export interface StationState {
  name: string
  /** Absent: it inspected nothing in this period. */
  figures?: StatsFigures
  /** Its last frames, and when its last parts began; newest first. */
  frames: Result[]
  parts: string[]
}

export const periods = ['shift', 'day', 'week'] as const

const groupings = ['quarter_hour', 'hour', 'day', 'lot'] as const

/** A range of up to the longest usual shift is shown by quarter hour, as every shift is. Milliseconds. */
const maxQuarterHourRange = 12 * 3600_000

/** A longer time is shown by day, because a chart holds a week's hours. Milliseconds. */
const maxHourlyRange = 169 * 3600_000

/** A chart of fewer steps or lots shows no trend. */
const minSamples = 3

export const hasTrend = ({ samples }: Pick<LineData, 'samples'>) =>
  samples.groups.length >= minSamples

export interface LineData {
  /** The URL's parameters that it answers. */
  params: Params
  /** range: the URL has from, and perhaps to. */
  period: (typeof periods)[number] | 'range'
  by: (typeof groupings)[number]
  /** The values of `by` that suit the period. */
  groupings: LineData['by'][]
  lines: string[]
  /** Selects the results that the figures count. */
  filter: Params
  samples: StatsReport
  /** The figures of the whole period. Unlike the total of `samples`, they count the stopped parts. */
  total: StatsFigures
  previous: StatsReport
  /** The lost parts by their reason. */
  losses: StatsReport
  classes: StatsGroup[]
  /** The classes that classifiers have given. In contrast, `classes` has those of defects. */
  partClasses: StatsGroup[]
  locations: StatsGroup[]
  stations: StationState[]
  recipes: Recipe[]
  /** The oldest first. */
  events: LineEvent[]
}

type StatsQuery = Query<'GET /v1/stats'>

export const stats = (query: StatsQuery) => call('GET /v1/stats', { query: nonEmpty(query) })

/** The reason under which the node lists the parts that the statistics count as stopped. */
export const stoppedReason = 'part_stopped'

/** How many requests one list of lost parts may take. */
const maxLostPages = 10

/** Lists up to `count` parts. It reads on after a short page, which the node may send although more parts follow. */
export async function listLostParts(query: Query<'GET /v1/lost-parts'>, count: number) {
  const frames: Result[] = []
  let nextPageToken = query.page_token ?? ''
  for (let n = 0; n < maxLostPages && frames.length < count; n++) {
    const paging = { page_size: count - frames.length, page_token: nextPageToken }
    const page = await call('GET /v1/lost-parts', { query: nonEmpty({ ...query, ...paging }) })
    frames.push(...page.frames)
    nextPageToken = page.nextPageToken
    if (!nextPageToken) break
  }
  return { frames, nextPageToken }
}

export const distinct = (names: (string | undefined)[]) =>
  [...new Set(names)]
    .filter((n) => n !== undefined)
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))

/** How many of a station's last parts give its rate. */
const rateParts = 20

async function loadStation(
  line: string,
  name: string,
  to: string,
  groups: StatsGroup[],
): Promise<StationState> {
  const query = nonEmpty({ line, station: name, to, page_size: rateParts })
  const [{ results }, { parts }] = await Promise.all([
    call('GET /v1/results', { query }),
    call('GET /v1/parts', { query }),
  ])
  return {
    name,
    figures: groups.find((group) => group.line === line && group.station === name),
    frames: results,
    parts: parts.map((p) => p.firstFrameAt),
  }
}

/** Steps of time, unless the URL says otherwise, or there are too few for a chart and lots give at least as many. */
async function loadSamples(
  filter: StatsQuery,
  period: LineData['period'],
  by?: string,
): Promise<Pick<LineData, 'by' | 'groupings' | 'samples'>> {
  const length = Date.parse(filter.to!) - Date.parse(filter.from!)
  const isShort = period === 'shift' || length <= maxQuarterHourRange
  const offered = groupings.filter((it) => it !== (isShort ? 'day' : 'quarter_hour'))
  const load = async (by: LineData['by']) => ({
    by,
    groupings: offered,
    samples: await stats({ ...filter, by }),
  })
  const chosen = groupings.find((grouping) => grouping === by)
  if (chosen) return load(chosen)
  const steps = await load(length > maxHourlyRange ? 'day' : offered[0])
  const lots = !hasTrend(steps) && (await load('lot'))
  return lots && lots.samples.groups.length > 1 ? lots : steps
}

/** The recipes that have run. Another product may have a check of the same name, and call its fault otherwise. */
export const recipesIn = (groups: { recipe?: string }[], recipes: Recipe[]) =>
  recipes.filter(({ ref }) => groups.some(({ recipe }) => recipe === ref.name))

/** Of the releases, only those of recipes that have run here. */
async function loadEvents(
  filter: Query<'GET /v1/line-events'>,
  byRecipe: ReturnType<typeof stats>,
): Promise<LineEvent[]> {
  const [{ events }, { groups }] = await Promise.all([
    call('GET /v1/line-events', { query: nonEmpty(filter) }),
    byRecipe,
  ])
  return events.filter(
    ({ kind, recipe }) => kind !== 'release' || groups.some((it) => it.recipe === recipe),
  )
}

/** The range of the same length just before or after another. It begins in 1970 at the earliest, as statistics do. */
export function moveRange({ from, to }: { from: string; to: string }, direction: 1 | -1) {
  const by = direction * (Date.parse(to) - Date.parse(from))
  const moved = (time: string) => new Date(Math.max(0, Date.parse(time) + by)).toISOString()
  return { from: moved(from), to: moved(to) }
}

/** These lines collect the images of a sample folder, and those of calls that name no line. */
const trialLines = ['samples', 'calls']

/** The line that the page opens on. It is one of the `trialLines` only if no production line has had a part. */
export const firstLine = (lines: (string | undefined)[]) =>
  lines.find((line) => line && !trialLines.includes(line)) ??
  trialLines.find((line) => lines.includes(line))

export async function loadLine(params: Params): Promise<LineData> {
  const period = params.from ? 'range' : (periods.find((p) => p === params.period) ?? 'shift')
  const when: StatsQuery =
    period === 'range' ? { from: params.from, to: params.to } : { period, at: params.at }
  // The first answer fixes the period, so that a change of shift cannot fall between two requests.
  const { from, to, groups } = await stats({ by: 'station', ...when })
  const before: StatsQuery =
    period === 'range'
      ? moveRange({ from, to }, -1)
      : { period: `last_${period}`, at: new Date(Date.parse(to) - 1).toISOString() }
  // A station that has stopped sending is still listed.
  const earlier = await stats({ ...before, by: 'station' })
  const known = [...groups, ...earlier.groups]
  const line = params.line || firstLine(known.map((group) => group.line))
  const where = { line, station: params.station }
  const filter = { ...where, from, to }
  const byRecipe = stats({ ...filter, by: 'recipe' })
  const [
    samples,
    previous,
    losses,
    classes,
    sorted,
    locations,
    { recipes },
    ran,
    events,
    stations,
  ] = await Promise.all([
    loadSamples(filter, period, params.by),
    stats({ ...where, ...before }),
    stats({ ...filter, by: 'named_reason' }),
    stats({ ...filter, by: 'class' }),
    stats({ ...filter, by: 'part_class' }),
    stats({ ...filter, by: 'location' }),
    call('GET /v1/recipes'),
    byRecipe,
    line ? loadEvents(filter, byRecipe) : [],
    Promise.all(
      distinct(known.filter((group) => group.line === line).map((group) => group.station)).map(
        (name) => loadStation(line!, name, to, groups),
      ),
    ),
  ])
  const lines = distinct([line, ...known.map((group) => group.line)])
  return {
    params,
    period,
    lines,
    filter,
    ...samples,
    total: { ...samples.samples.total, stopped: ran.total.stopped },
    previous,
    losses,
    classes: classes.groups,
    partClasses: sorted.groups,
    locations: locations.groups,
    stations,
    recipes: recipesIn([...ran.groups, ...locations.groups], recipes),
    events,
  }
}
