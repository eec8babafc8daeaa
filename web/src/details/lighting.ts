// Whether a camera's light has changed. Pure functions. Mirrors inference.lightingMonitor.
import type { Judgement, Result } from '../wire.gen.ts'

/** How many of a camera's last frames count. */
export const lightingWindow = 20

export const isOtherwiseLit = (result: Result) => result.judgements.some((j) => j.lightingNote)

/** How many of the last frames, up to a result, differ; 0 unless most do. A broken part is darker or brighter too. */
export function countLightChanges(result: Result, previous: Result[]): number {
  const sameView = previous.filter((other) => other.frame?.view === result.frame?.view)
  const count = [result, ...sameView].slice(0, lightingWindow).filter(isOtherwiseLit).length
  return count > lightingWindow / 2 ? count : 0
}

export const withoutLightingNote = ({ detail = '', lightingNote = '' }: Partial<Judgement> = {}) =>
  detail.replace(lightingNote, '').replace(/; $/, '')
