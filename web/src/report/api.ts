// Collects everything that the record has about one part.
import { RefusedError } from '../api/http.ts'
import { call, rawCall } from '../api/routes.ts'
import type { CheckInterlockResponse, Part, Result } from '../wire.gen.ts'

/** A reader's placeholder can be the serial of thousands of runs. */
export const maxRuns = 100

export interface ReportedRun {
  run: Part
  frames: Result[]
  /** How many of the run's frames the record no longer has, or does not list. */
  absent: number
}

/** What the interlock of a station says now, or why it says nothing. */
export type Answer = CheckInterlockResponse | 'noAnswer' | 'cannotAsk'

/** A run without a serial stands alone. So does that of a carrier, whose other runs show other parts. */
async function listRuns(own: Part) {
  if (!own.serial || own.carrier) return { parts: [own], truncated: false }
  const page = await call('GET /v1/parts', { query: { serial: own.serial, page_size: maxRuns } })
  const others = page.parts.filter(({ id, carrier }) => id !== own.id && !carrier)
  const parts = [own, ...others].sort((a, b) => Number(a.number) - Number(b.number))
  return { parts, truncated: Boolean(page.nextPageToken) }
}

/** Asks for one frame after the other, because a run may have a thousand. */
async function loadRun(run: Part): Promise<ReportedRun> {
  const frames = []
  for (const id of run.views.flatMap((view) => view.resultIds)) {
    try {
      frames.push((await call('GET /v1/results/{id}', { path: { id } })).result)
    } catch (error) {
      if (!(error instanceof RefusedError && error.status === 404)) throw error
    }
  }
  const taken = run.views.reduce((sum, view) => sum + view.frames, 0)
  return { run, frames, absent: taken - frames.length }
}

async function askInterlock({ id, line, station, serial, carrier }: Part): Promise<Answer> {
  if (!serial) return 'cannotAsk'
  const response = await rawCall('GET /v1/interlock', { query: { line, station, serial } })
  if (!response.ok && response.status !== 409) return 'noAnswer' // 409 is a refusal
  const answer = await response.json()
  return carrier && answer.part?.id !== id ? 'cannotAsk' : answer
}

/** The runs of the part to which a result belongs, oldest first, and each station's present answer. */
export async function loadReport(id: string) {
  const { part } = await call('GET /v1/parts/{id}', { path: { id } })
  const { parts, truncated } = await listRuns(part)
  const runs = []
  for (const run of parts) runs.push(await loadRun(run))
  const stations = new Map(parts.map((run) => [`${run.line} / ${run.station}`, run]))
  const answers = await Promise.all(
    [...stations].map(async ([station, run]) => ({
      station,
      answer: await askInterlock(run).catch((): Answer => 'noAnswer'),
    })),
  )
  return { serial: part.serial, runs, truncated, answers, at: new Date().toISOString() }
}
