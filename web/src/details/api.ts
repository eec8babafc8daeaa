// The requests of the details panel.
import { call, nonEmpty, type Query } from '../api/routes.ts'
import type { Part, Repair, Result } from '../wire.gen.ts'

async function listResults(
  query: Query<'GET /v1/results'>,
  signal: AbortSignal,
): Promise<Result[]> {
  return (await call('GET /v1/results', { query: nonEmpty(query), signal })).results
}

/** The earlier results of the same camera, newest first: enough to find some of the same product. */
export function listPreviousResults(
  { key, frame, received }: Result,
  signal: AbortSignal,
  count = 30,
): Promise<Result[]> {
  const camera = { line: key?.line, station: key?.station, camera: key?.camera }
  return listResults({ ...camera, recipe: frame?.recipe, to: received, page_size: count }, signal)
}

/** Up to six other results of the same serial, newest first: earlier runs and other views. */
export async function listSameSerial(result: Result, signal: AbortSignal): Promise<Result[]> {
  if (!result.frame?.serial) return []
  const results = await listResults({ serial: result.frame.serial, page_size: 7 }, signal)
  return results.filter((other) => other.id !== result.id).slice(0, 6)
}

const partKey = ({ frame, key }: Result) => ({
  serial: frame?.serial ?? '',
  line: key?.line ?? '',
  station: key?.station ?? '',
})

/** The last runs of a result's serial, at its station and at others, newest first. The result must have a serial. */
export async function listRuns(
  result: Result,
  signal: AbortSignal,
): Promise<{ here: Part[]; elsewhere: Part[] }> {
  const { serial, line, station } = partKey(result)
  const { parts } = await call('GET /v1/parts', { query: { serial, page_size: 200 }, signal })
  const isHere = (run: Part) => run.line === line && run.station === station
  return { here: parts.filter(isHere), elsewhere: parts.filter((run) => !isHere(run)) }
}

/** Records a repair of a result's part at its station. It may be repeated under the same id. */
export async function recordRepair(
  result: Result,
  repair: Omit<Repair, 'at' | 'recordedBy'>,
): Promise<Part[]> {
  return (await call('POST /v1/repairs', { body: { ...partKey(result), ...repair } })).parts
}
