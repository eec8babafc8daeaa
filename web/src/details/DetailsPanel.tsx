import { FileText, Link } from 'lucide-react'
import type { ReactNode } from 'react'
import { useApp } from '../app/context.ts'
import { href } from '../app/route.ts'
import {
  formatDateTime,
  formatDuration,
  formatFixed,
  formatModels,
  placeLabel,
  type Texts,
} from '../i18n/index.ts'
import { formatCameraSettings } from '../problems/pageWords.ts'
import { useCurrentStop } from '../review/useCurrentStop.ts'
import { isRealBudget } from '../state/budget.ts'
import {
  activeDispositions,
  foundByContainment,
  operatorOf,
  type CalledDefect,
  type Disposition,
  type ReviewItem,
} from '../state/item.ts'
import { kindOf } from '../state/kind.ts'
import { stopOf } from '../state/stop.ts'
import { DispositionBadge, VerdictBadge } from '../ui/badges.tsx'
import { EngineerDetails } from '../ui/EngineerDetails.tsx'
import { Fold } from '../ui/Fold.tsx'
import { PlantFields } from '../ui/PlantFields.tsx'
import { ProductVersion } from '../ui/ProductVersion.tsx'
import { markStopped } from '../ui/stops.tsx'
import { locatedPose } from '../viewer/pose.ts'
import type { ClassRule, Result } from '../wire.gen.ts'
import { CollectButton } from './CollectButton.tsx'
import { Comparisons } from './Comparisons.tsx'
import { DispositionList } from './DispositionList.tsx'
import { causeOf, explainClean, explainVerdict, inspectionVerdict, namesOf } from './explanation.ts'
import { withoutLightingNote } from './lighting.ts'
import { LightingWarning } from './LightingWarning.tsx'
import { CauseText } from './Reasons.tsx'
import { RegionList, ValueBars } from './RegionList.tsx'
import { Repairs } from './Repairs.tsx'
import { StopNotice } from './StopNotice.tsx'
import { formatExpected } from './values.ts'

interface Props {
  item: ReviewItem
  defectIndex: number
  /** Shows only the warnings. Without any, the panel gives its room to the image. */
  isBrief: boolean
}

/** The selected defect against the recipe, the part, the announced verdict, and the dispositions so far. */
export function DetailsPanel({ item, defectIndex, isBrief }: Props) {
  const { t, store, snapshot } = useApp()
  useCurrentStop(item.id)
  const defect = item.defects.at(defectIndex)
  const cause = causeOf(item.result)
  const isUnmeasured = item.defects.some((it) => it.class === 'edge_not_found')
  const claimant = store.claimantOf(item)
  const { open, ejected, defects, whole, holds } = store.decisionsOf(item)
  const needsWholeDecision =
    open && holds.length === 0 && defects.length > 0 && !defects.includes(undefined)
  return (
    <aside
      className="details-panel"
      // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- it scrolls, also by keyboard
      tabIndex={0}
      aria-label={t.verdictReason(t.verdicts[item.verdict])}
      {...markStopped(stopOf(item.result))}
    >
      {(!isBrief || item.verdict === 'PASS') && <StopNotice item={item} />}
      {claimant && <StatusHint>{t.claimedBy(claimant)}</StatusHint>}
      {snapshot.finishedByOthers.length > 0 && (
        <StatusHint>{t.finishedBy(namesOf(item, snapshot.finishedByOthers))}</StatusHint>
      )}
      {item.result.superseded && <StatusHint>{t.supersededHint}</StatusHint>}
      {ejected && <StatusHint>{t.ejectedHint}</StatusHint>}
      {item.result.master && <StatusHint>{t.masterHint}</StatusHint>}
      {whole?.kind === 'inconclusive' && (
        <p className="hint">{t.heldBy(operatorOf(item, whole) ?? '…', whole.comment)}</p>
      )}
      {holds.map((hold) => (
        <StatusHint key={hold.id}>{describeHold(item, hold, t)}</StatusHint>
      ))}
      {defect && cause && (
        <p className="hint">
          <CauseText cause={cause} />
        </p>
      )}
      {defect && !isBrief && <DefectSummary item={item} defect={defect} />}
      {!defect && <ResultSummary item={item} />}
      {item.frozen && <p className="hint">{t.frozen}</p>}
      {item.mismatched && <p className="hint">{t.mismatched}</p>}
      {isUnmeasured && <p className="hint">{t.unmeasured}</p>}
      <LightingWarning key={`light ${item.id}`} result={item.result} />
      <Repairs key={item.id} item={item} isBrief={isBrief} />
      {needsWholeDecision && !isUnmeasured && <StatusHint>{t.stillOpen}</StatusHint>}
      {!isBrief && (
        <>
          <PartSection result={item.result} />
          <CollectButton key={`collect ${item.id}`} item={item} />
          <RegionList item={item} />
          <VerdictSection item={item} />
          <Comparisons item={item} box={defect?.box} />
          <DispositionList item={item} dispositions={activeDispositions(item.dispositions)} />
        </>
      )}
    </aside>
  )
}

function describeHold(item: ReviewItem, hold: Disposition, t: Texts): string {
  const who = t.containedBy(hold.bulkId ?? '', operatorOf(item, hold) ?? '…', hold.comment)
  return `${who} ${hold.judgement > 0 ? t.containedDefects : t.containedUnjudged}`
}

function StatusHint({ children }: { children: string }) {
  return (
    <p className="hint" role="status">
      {children}
    </p>
  )
}

function ResultSummary({ item }: { item: ReviewItem }) {
  const { t } = useApp()
  const cause = causeOf(item.result)
  return (
    <div>
      <VerdictBadge verdict={item.verdict}>
        {item.verdict === 'PASS' ? t.goodImage : undefined}
      </VerdictBadge>
      <h1>{item.result.frame?.serial || t.noSerial}</h1>
      <p>{cause ? <CauseText cause={cause} /> : <span>{explainClean(item, t)}</span>}</p>
    </div>
  )
}

function DefectSummary({ item, defect }: { item: ReviewItem; defect: CalledDefect }) {
  const { t, store, classLabel } = useApp()
  const rule = foundByContainment(item, defect) ? undefined : store.ruleOf(item, defect)
  const { count, value } = defect
  const wrongCount =
    count &&
    `${classLabel(item, count.class, defect.tool)}: ${t.counted(count.found, formatExpected(count))}`
  const score = `${t.score} ${defect.score.toFixed(2)}`
  const { whole, defects } = store.decisionsOf(item)
  const decision =
    whole?.kind === 'judged_good' && item.verdict === 'PASS'
      ? whole
      : defects[item.defects.indexOf(defect)]
  return (
    <div>
      {decision ? (
        <DispositionBadge kind={decision.kind} />
      ) : (
        <VerdictBadge verdict={defect.verdict} />
      )}
      <h1>{classLabel(item, kindOf(defect), defect.tool)}</h1>
      <ValueBars values={value ? [value] : defect.values} />
      {wrongCount && <p className="wrong-count">{wrongCount}</p>}
      {defect.hasScore && (
        <div className="score-gauge" role="img" aria-label={score}>
          <b>{score}</b>
          {rule && <ThresholdTrack rule={rule} score={defect.score} />}
        </div>
      )}
      <DefinitionList
        rows={[
          [t.size, defect.hasScore && !defect.object ? formatSize(defect) : ''],
          [t.code, defect.code],
          [t.severity, defect.severity ? t.severityOutOfFive(defect.severity) : ''],
          [t.check, [placeLabel(t, defect) || defect.tool, defect.unit].filter(Boolean).join(', ')],
        ]}
      />
    </div>
  )
}

function ThresholdTrack({ rule, score }: { rule: ClassRule; score: number }) {
  const { t } = useApp()
  const canReject = rule.rejectAt <= 1 // above 1, only a person can fail it
  const rejection = canReject ? t.rejectAt(rule.rejectAt.toFixed(2)) : t.neverFails
  return (
    <>
      <span className="track">
        <i className="review" style={{ left: `${rule.reviewAt * 100}%` }} />
        {canReject && <i className="fail" style={{ left: `${rule.rejectAt * 100}%` }} />}
        <u style={{ left: `${score * 100}%` }} />
      </span>
      <span className="muted">{`${t.reviewAt(rule.reviewAt.toFixed(2))} · ${rejection}`}</span>
    </>
  )
}

/** The centre of a part in the frame of its belt's camera. */
function formatPlace(frame: Result['frame']): string | undefined {
  const box = frame?.window?.place
  if (!box) return undefined
  return `x ${Math.round((box.x1 + box.x2) / 2)}, y ${Math.round((box.y1 + box.y2) / 2)} px`
}

function PartSection({ result: { id, frame, key, received } }: { result: Result }) {
  const { t } = useApp()
  return (
    <section>
      <DefinitionList
        rows={[
          [t.serial, frame?.serial],
          [t.lot, frame?.lot],
          [t.expiry, frame?.expiry],
          [t.workOrder, frame?.workOrder],
          [t.view, frame?.view],
          [t.station, [key?.line, key?.station].filter(Boolean).join(' / ')],
          [t.onBelt, formatPlace(frame)],
          [t.time, received && formatDateTime(received)],
        ]}
      />
      <PlantFields fields={frame?.fields} />
      <div className="part-links">
        <a className="tool-button" href={href('results', { serial: frame?.serial, id })}>
          <Link size={15} />
          <span>{t.link}</span>
        </a>
        <a className="tool-button" href={href('part', { id })}>
          <FileText size={15} />
          <span>{t.partReport}</span>
        </a>
      </div>
    </section>
  )
}

function VerdictSection({ item }: { item: ReviewItem }) {
  const { t, language, classLabel } = useApp()
  const { result } = item
  const judgement = result.judgements.find((j) => j.model?.name) ?? result.judgements.at(0)
  const { recipe, model, node, device } = judgement ?? {}
  const budget = result.frame?.budget
  const pose = locatedPose(result)
  const announced = result.announced.at(0)
  const verdict = inspectionVerdict(item)
  return (
    <section>
      <h2>{t.verdictReason(t.verdicts[verdict])}</h2>
      <p>{explainVerdict(item, t, (kind, tool) => classLabel(item, kind, tool))}</p>
      {verdict !== item.verdict && <p>{t.verdictNow(t.verdicts[item.verdict])}</p>}
      <DefinitionList
        rows={[
          [
            t.product,
            recipe && (
              <ProductVersion key={recipe.name} {...{ recipe, model }} at={judgement?.at} />
            ),
          ],
        ]}
      />
      <Fold title={t.inspectionDetails}>
        <DefinitionList
          rows={[
            [t.model, model?.name && formatModels(model, t)],
            [t.cameraSettings, formatCameraSettings(result.frame?.cameraSettings ?? '', language)],
            [t.calibration, String(result.frame?.calibration || '')],
            [t.turnedBy, pose && `${formatFixed(pose.angle, 1)}°`],
            [t.judgedOn, device && `${node}, ${device}`],
            [t.verdictAfter, formatLatency(result, announced?.at ?? judgement?.at, t)],
            [t.budget, budget && formatBudget(1000 * parseFloat(budget), t)],
          ]}
        />
      </Fold>
      <EngineerDetails messages={[withoutLightingNote(judgement)]} />
    </section>
  )
}

/** Rows without a value are left out. */
function DefinitionList({ rows }: { rows: [string, ReactNode][] }) {
  const filled = rows.filter(([, value]) => value)
  return (
    <dl>
      {filled.map(([term, value]) => (
        <div key={term}>
          <dt>{term}</dt>
          <dd title={typeof value === 'string' ? value : undefined}>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

function formatSize({ box: inFrame, templateBox, boxMm }: CalledDefect): string {
  const box = templateBox ?? inFrame // a box grows when the part is turned
  if (boxMm) return `${(boxMm.x2 - boxMm.x1).toFixed(2)} × ${(boxMm.y2 - boxMm.y1).toFixed(2)} mm`
  return `${Math.round(box.x2 - box.x1)} × ${Math.round(box.y2 - box.y1)} px`
}

const formatBudget = (milliseconds: number, t: Texts) =>
  isRealBudget(milliseconds) ? formatDuration(milliseconds, t) : undefined

/** The time from the frame's arrival to its verdict. */
function formatLatency({ received }: Result, verdictAt: string | null | undefined, t: Texts) {
  return verdictAt && received && formatDuration(Date.parse(verdictAt) - Date.parse(received), t)
}
