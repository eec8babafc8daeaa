// What stands against a serial at a station. The rules are the node's: see "What stops a part" in docs/mes.md.
import type { Part, Repair, StandingFinding } from '../wire.ts'

/** A part as the interlock sees it now, whichever of its frames is open. */
export interface PartState {
  /** The finding of another frame that takes the most to end, and the result id of that frame. */
  elsewhere?: { finding: StandingFinding; resultId: string }
  /** A finding stands that a repair and a passing run would end. */
  repairable: boolean
  /** Only a passing run is missing. */
  awaitsRun: boolean
  repairs: Repair[]
}

const isHold = (finding: StandingFinding) => finding.kind === 'FINDING_KIND_HELD'

function effort(finding: StandingFinding): number {
  if (isHold(finding)) return 2
  return finding.repaired ? 0 : 1
}

/** The state of a frame's part, from the runs of its serial at its station. Undefined if no run decides about it. */
export function partState(resultId: string, runs: Part[]): PartState | undefined {
  const own = runs.find((run) => run.views.some((view) => view.resultIds.includes(resultId)))
  const deciding = runs.find((run) => !run.replaced)
  // Each run of a reusable carrier is another part, and a repair would reach the last one.
  if (!deciding || (deciding.carrier && own !== deciding)) return
  const others = deciding.standing.flatMap((finding) => {
    const views = runs.find((run) => run.id === finding.partId)?.views
    const frames = views?.find((view) => view.view === finding.view)?.resultIds ?? []
    return frames.includes(resultId) ? [] : { finding, resultId: frames.at(0) ?? finding.partId }
  })
  return {
    elsewhere: others.sort((a, b) => effort(b.finding) - effort(a.finding)).at(0),
    repairable: !deciding.standing.every(isHold),
    awaitsRun:
      deciding.standing.length > 0 && deciding.standing.every((finding) => effort(finding) === 0),
    repairs: deciding.repairs,
  }
}
