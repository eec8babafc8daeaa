// What stands against a serial at a station. The rules are the node's: see docs/explanation/interlock.md.
import type { Part, Repair, StandingFinding } from '../wire.gen.ts'

/** A part as the interlock sees it now, whichever of its frames is open. */
export interface PartState {
  /** The most severe finding of another frame, and the result id of that frame. */
  otherFinding?: { finding: StandingFinding; resultId: string }
  /** A finding stands that a repair and a passing run would end. */
  repairable: boolean
  /** Only a passing run is missing. */
  awaitsRun: boolean
  repairs: Repair[]
}

const isHold = (finding: StandingFinding) =>
  finding.kind === 'FINDING_KIND_HELD' || finding.kind === 'FINDING_KIND_CONTAINED'

/** How much it takes to clear a finding: a decision, a repair, or only a passing run. */
function severity(finding: StandingFinding): number {
  if (isHold(finding)) return 2
  return finding.repaired ? 0 : 1
}

/** The repairs of a run's part, oldest first, at whichever station they were recorded. */
function repairsOf(latest: Part, elsewhere: Part[]): Repair[] {
  const isSamePart = (run: Part) =>
    !run.carrier &&
    !latest.carrier &&
    (!run.product || !latest.product || run.product === latest.product)
  const repairs = [latest, ...elsewhere.filter(isSamePart)].flatMap((run) => run.repairs)
  const distinct = new Map(repairs.map((repair) => [repair.id, repair]))
  return [...distinct.values()].sort((a, b) => Date.parse(a.at ?? '') - Date.parse(b.at ?? ''))
}

/** The state of a frame's part, from the runs of its serial at its station. Undefined if no run decides about it. */
export function partState(
  resultId: string,
  runs: Part[],
  elsewhere: Part[] = [],
): PartState | undefined {
  const own = runs.find((run) => run.views.some((view) => view.resultIds.includes(resultId)))
  const latest = runs.find((run) => !run.replaced)
  // Each run of a reusable carrier is another part, and a repair would reach the last one.
  if (!latest || latest.master || (latest.carrier && own !== latest)) return
  const others = latest.standing.flatMap((finding) => {
    const views = runs.find((run) => run.id === finding.partId)?.views
    const frames = views?.find((view) => view.view === finding.view)?.resultIds ?? []
    return frames.includes(resultId) ? [] : { finding, resultId: frames.at(0) ?? finding.partId }
  })
  return {
    otherFinding: others.sort((a, b) => severity(b.finding) - severity(a.finding)).at(0),
    repairable: !latest.standing.every(isHold),
    awaitsRun:
      latest.standing.length > 0 && latest.standing.every((finding) => severity(finding) === 0),
    repairs: repairsOf(latest, elsewhere),
  }
}

/** Whether a defect from another line still lacks its repair, as after a repair by a user who is limited to one line. */
export const needsRepairOnOtherLine = ({ line, standing }: Part) =>
  standing.some((finding) => severity(finding) === 1 && !!finding.line && finding.line !== line)
