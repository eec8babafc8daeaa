import { useEffect, useRef } from 'react'
import { NodeText } from '../../problems/NodeText.tsx'
import { Fold } from '../../ui/Fold.tsx'
import { apiURL } from '../../api/routes.ts'
import type { TeachingReport } from '../../wire.gen.ts'
import { InstallAddon, useAddon } from '../addons/Addon.tsx'
import { Card, Note, Status } from '../ui/layout.tsx'
import { UploadSteps } from '../ui/Steps.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { badPartsNeeded, maxMissed } from './confidence.ts'
import { texts } from './i18n/index.ts'
import { BackgroundAdvice, InspectedArea, ModelInput } from './ModelInput.tsx'
import { QualityCounts } from './Quality.tsx'
import { SampleDialog } from './SampleDialog.tsx'
import type { Sample } from './samples.ts'
import type { Teaching } from './useTeaching.ts'

/** Milliseconds. */
const pollInterval = 700

interface Props {
  teaching: Teaching
  /** The scale of the images, if it is known, for example from a camera's calibration. */
  pxPerMm?: number
}

/** The progress of teaching a model, and then what it finds and misses. */
export function Outcome({ teaching, pxPerMm }: Props) {
  const { running, answer, tour } = teaching
  const shown = teaching.samples.find(({ id }) => id === tour?.ids[tour.at])
  const top = useRef<HTMLDivElement>(null)
  useEffect(() => {
    top.current?.scrollIntoView({ block: 'nearest' })
  }, [running])
  return (
    <>
      {(running || answer?.report) && (
        <div ref={top} className="teach-outcome">
          {running ? (
            <Progress teaching={teaching} />
          ) : (
            <Findings report={answer!.report!} teaching={teaching} pxPerMm={pxPerMm} />
          )}
        </div>
      )}
      {shown && <SampleDialog teaching={teaching} sample={shown} />}
      {teaching.reasonDialog}
    </>
  )
}

function Progress({ teaching }: { teaching: Teaching }) {
  const text = useTexts(texts)
  const url = apiURL('/v1/products/{name}/progress', { path: { name: teaching.model } })
  const { done = 0, total = 0 } = useResource(url, pollInterval).value ?? {}
  const isCounting = done < total - 1 // the last step is long, and a full bar would look stuck
  const steps =
    teaching.running === 'check' ? [text.steps.screen] : [text.steps.learn, text.steps.finish]
  const running = done < total ? 1 : steps.length
  const at = total > 0 ? running : 0
  const stop = (
    <button className="button-secondary" onClick={teaching.cancel}>
      {text.abort}
    </button>
  )
  return (
    <Card title={text.progress} actions={stop}>
      <UploadSteps
        uploaded={teaching.request.uploaded}
        steps={[text.steps.locate, ...steps]}
        at={at}
        share={isCounting ? done / total : undefined}
      />
      {teaching.request.uploaded === 1 && teaching.isSaved && (
        <p className="muted">{text.mayClose}</p>
      )}
    </Card>
  )
}

function Findings({ report, teaching, pxPerMm }: Props & { report: TeachingReport }) {
  const text = useTexts(texts)
  const { badParts, found, fallback, thresholdRise: rise } = report
  const { good, bad, samples: all, screened } = teaching
  const missesMany = (badParts - found) / badParts > maxMissed
  const needed = badPartsNeeded(badParts - found)
  const doubtful = all.filter((sample) => screened(sample)?.doubtful)
  const isMisjudged = (sample: Sample) => screened(sample)?.misjudged
  const leftOut = all.filter((sample) => screened(sample)?.learned === false)
  const unmarked = bad.filter(({ boxes }) => boxes.length === 0)
  const tour = (label: (n: number) => string, samples: Sample[]) =>
    samples.length > 0 && (
      <button className="button-secondary" onClick={() => teaching.show(samples)}>
        {label(samples.length)}
      </button>
    )
  const stale = !teaching.isCurrent && <Status tone="warning">{text.stale}</Status>
  const cycleForFine = Math.ceil(10 * parseFloat(report.fineCycleTime ?? '0')) / 10
  return (
    <Card title={text.result} actions={stale}>
      <div className="teach-report">
        <div>
          <Note tone={badParts === report.selected || missesMany ? 'warning' : 'neutral'}>
            <div className="teach-counts">
              <QualityCounts counts={report} withLimits>
                {text.heldOut}
              </QualityCounts>
            </div>
            {badParts > 0 && !missesMany && needed > badParts && <p>{text.tooFewBad(needed)}</p>}
            {badParts === 0 && <p>{text.noBadParts}</p>}
            {report.selected > 0 && <p>{text.selected(report.selected)}</p>}
          </Note>
          <div className="button-row">
            {tour(text.showMisses, bad.filter(isMisjudged))}
            {tour(text.showFalseCalls, good.filter(isMisjudged))}
            {tour(text.showDoubtful, doubtful)}
            {tour(text.showLeftOut, leftOut)}
            {tour(text.showUnmarked, unmarked)}
          </div>
          {rise && (
            <Note tone="warning">{text.thresholdRise(rise.regions, rise.factor.toFixed(1))}</Note>
          )}
          {missesMany && (
            <>
              <b>{text.missesMany}</b>
              <ol>
                {Object.entries(text.helps).map(([key, help]) => (
                  <li key={key}>{help}</li>
                ))}
              </ol>
            </>
          )}
          {fallback === 'too_slow' ? (
            <Note tone="warning">
              {text.fallback} {text.fineTooSlow(cycleForFine)}
            </Note>
          ) : (
            fallback && <MissingBackbone teaching={teaching} />
          )}
          <Multiscale report={report} teaching={teaching} />
          <Fold title={text.advancedResult}>
            <p>
              {text.gradeAndSize(
                text.grades[report.grade] ?? report.grade,
                report.width,
                report.height,
              )}
            </p>
            <p>{text.speed(Number(report.partsPerSecond.toPrecision(2)))}</p>
            {badParts > 0 && (
              <p>
                {text.boxes(report.boxes)}{' '}
                {report.boxes > 0 && !report.defectHead && text.noDefectHead}
              </p>
            )}
          </Fold>
        </div>
        <div>
          <InspectedArea report={report} teaching={teaching} />
          <ModelInput report={report} teaching={teaching} pxPerMm={pxPerMm} />
          <BackgroundAdvice report={report} teaching={teaching} />
          {teaching.answer?.notes.map((note) => (
            <Note key={note} tone="warning">
              <NodeText>{note}</NodeText>
            </Note>
          ))}
        </div>
      </div>
    </Card>
  )
}

/** What the grade Multiscale costs. For a model of the grade Fine, this suggests that grade. */
function Multiscale({ report, teaching }: { report: TeachingReport; teaching: Teaching }) {
  const text = useTexts(texts).multiscale
  const cost = report.multiscale
  if (!cost) return null
  const isChosen = report.grade === 'multiscale'
  const seconds = (duration: string | null) => Number(parseFloat(duration ?? '0').toPrecision(2))
  const storage = Number(cost.imageFactor.toFixed(1))
  return (
    <Note tone={cost.tooSlowFor ? 'warning' : 'neutral'}>
      <p>
        {isChosen ? text.chosen : text.suggested}{' '}
        {text.cost(seconds(cost.partTime), seconds(cost.finePartTime), storage)}
      </p>
      {cost.tooSlowFor && <p>{text.tooSlow(parseFloat(cost.tooSlowFor))}</p>}
      {!isChosen && teaching.isCurrent && (
        <button
          className="button-secondary"
          disabled={teaching.request.busy}
          onClick={() => teaching.teachWith({ grade: 'multiscale' })}
        >
          {text.teach}
        </button>
      )}
    </Note>
  )
}

function MissingBackbone({ teaching }: { teaching: Teaching }) {
  const text = useTexts(texts)
  const { installed } = useAddon('backbone')
  return (
    <Note tone="warning">
      <p>
        {text.fallback} {installed ? text.backboneArrived : text.noBackbone}
      </p>
      <InstallAddon kind="backbone" />
      {installed && teaching.isCurrent && (
        <button
          className="button-secondary"
          disabled={teaching.request.busy}
          onClick={teaching.teach}
        >
          {text.teachAgain}
        </button>
      )}
    </Note>
  )
}
