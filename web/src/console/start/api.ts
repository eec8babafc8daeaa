// The calls that take a product to a station. Each can be repeated after a failure halfway.
import { call } from '../../api/routes.ts'
import type { Agent, Recipe, Station } from '../../wire.gen.ts'
import { changeTimeout, readsSerial } from '../cameras/api.ts'
import { inSetup, nameOf, setJob, stationQuery, type StationName } from '../stations/api.ts'

/** The line of the stations that inspect a folder. Their parts thus stay out of the figures of a real line. */
export const folderLine = 'samples'

export const isAt = (a: Partial<StationName>, b: StationName) =>
  a.line === b.line && a.station === b.station

/** Creates a station in setup mode. A station that exists keeps its mode. */
export async function ensureStation(place: StationName, by: string): Promise<Station> {
  const known = (await call('GET /v1/stations')).stations.find((it) => isAt(place, it))
  if (known) return known
  await call('POST /v1/stations', { body: { ...place, by } })
  return (await call('GET /v1/stations', { query: stationQuery(place) })).stations[0]
}

/** Lets a station judge with a product. Its lot, its work order and the plant's own fields stay. */
export async function assign(station: Station, recipe: string, by: string): Promise<void> {
  const { job } = station
  if (job?.recipe === recipe) return
  // An expiry that was stated for another product does not stay.
  const expiry = job?.recipe ? '' : job?.expiry
  const { lot, workOrder, fields } = job ?? {}
  await setJob(station, job, { recipe, lot, expiry, workOrder, fields, by }).catch(
    async (error) => {
      // The station that the page shows may be older than an earlier call of this function.
      const now = await call('GET /v1/job', { query: stationQuery(station) })
      if (now.job?.recipe !== recipe) throw error
    },
  )
}

export async function goLive(
  station: Station,
  recipe: string,
  by: string,
  reason: string,
): Promise<void> {
  await assign(station, recipe, by)
  if (!inSetup(station)) return
  const base = station.modeRevision
  await call('POST /v1/stations/mode', {
    body: { ...nameOf(station), mode: 'STATION_MODE_PRODUCTION', reason, by, base },
  })
}

/** Gives a product a live station, whose camera is a new folder on the agent's computer. All three have the product's name. */
export async function watchFolder(
  recipe: Recipe,
  agent: Agent,
  by: string,
  reason: string,
): Promise<void> {
  const { name } = recipe.ref
  const station = await ensureStation({ line: folderLine, station: name }, by)
  await assign(station, name, by)
  if (!agent.cameras.some((it) => isAt(it, station))) {
    const source = {
      kind: 'watch',
      device: name,
      paced: true,
      noSerial: readsSerial(recipe),
      view: recipe.views[0] ?? recipe.references[0],
    }
    await call('POST /v1/agents/{id}/cameras', {
      path: { id: agent.id },
      body: { ...nameOf(station), name, source, inProduction: !inSetup(station), by, reason },
      timeout: changeTimeout,
    })
  }
  await goLive(await ensureStation(nameOf(station), by), name, by, reason)
}

/** A reject_at above 1 never rejects. */
export const rejectsNothing = (recipe: Recipe) => (recipe.classes['*']?.rejectAt ?? 0) > 1

/**
 * Proposes a reject threshold from the score of a bad part: halfway between it and the score from which parts go to review.
 * It is rounded down to two decimals, so that this part is rejected.
 */
export const proposeThreshold = (reviewAt: number, score: number) =>
  Math.max(reviewAt, Math.floor(50 * (reviewAt + score)) / 100)
