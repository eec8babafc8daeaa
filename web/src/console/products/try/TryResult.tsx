import type { ReactNode } from 'react'
import { useApp } from '../../../app/context.ts'
import { causeIn } from '../../../details/explanation.ts'
import { isMainValue } from '../../../details/values.ts'
import { classLabelOf } from '../../../i18n/index.ts'
import { NodeText } from '../../../problems/NodeText.tsx'
import { inPageWords } from '../../../problems/pageWords.ts'
import { ProblemText } from '../../../problems/ProblemText.tsx'
import type { Problem } from '../../../problems/sentence.ts'
import { faultName } from '../../../state/faults.ts'
import { parseVerdict } from '../../../state/item.ts'
import { kindOf } from '../../../state/kind.ts'
import { VerdictBadge } from '../../../ui/badges.tsx'
import { EngineerDetails } from '../../../ui/EngineerDetails.tsx'
import { ValueBar } from '../../../ui/ValueBar.tsx'
import { imageToPane, type Size } from '../../../viewer/geometry.ts'
import { labelFor } from '../../../viewer/labels.ts'
import { toFrame } from '../../../viewer/pose.ts'
import type { Box, Defect, Judgement, RegionResult, TryImageResponse } from '../../../wire.gen.ts'
import { Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { pictureOf, type StripImage } from './api.ts'
import { texts } from './i18n/index.ts'
import { poseOf, Sketch, useLayers } from './Sketch.tsx'
import { cornersOf, Stage, toPoints, useBitmap, useImageViewport } from './Stage.tsx'

/** The widest view that the node makes. Pixels. */
export const maxViewWidth = 4096

export const sourceOf = (image: StripImage) => pictureOf(image, maxViewWidth)

const milliseconds = (duration?: string | null) => 1000 * parseFloat(duration ?? '0')

/** Without the wait behind the line's frames. */
export function computeTime({ timings: t }: Judgement): number {
  const stages = [t?.decode, t?.computeInput, t?.computeInfer, t?.computeOutput]
  return Math.ceil(stages.reduce((sum, stage) => sum + milliseconds(stage), 0))
}

/** The result of each region. A model without tools has one for the whole image, whose name is empty. */
export function regionResults(judgement: Judgement): RegionResult[] {
  const { regions, model, verdict, defects } = judgement
  const score = Math.max(0, ...defects.map((defect) => defect.score))
  const whole = { name: '', tool: '', model, verdict, score, values: [], objects: [], warning: '' }
  return regions.length > 0 ? regions : [whole as Partial<RegionResult> as RegionResult]
}

interface Props {
  /** An image, or the URL of one. */
  image: StripImage | string
  /** The size of the original, if the URL may give a smaller copy. */
  size?: Size
  /** The defects that a person has marked. */
  boxes?: Box[]
  onBoxDrawn?(box: Box): void
  /** See useLayers. */
  heatmap?: boolean
  /** Stand above the verdict. */
  children?: ReactNode
  /** Absent while there is no answer for this image. */
  response?: TryImageResponse
  /** The response is for the recipe before its last edit. */
  stale?: boolean
}

/** A test image with what was found on it, its verdict, and the result of each region. */
export function TryResult({
  image,
  size,
  boxes,
  onBoxDrawn,
  heatmap,
  children,
  response,
  stale,
}: Props) {
  const text = useTexts(texts)
  const judgement = response?.judgement
  const { value: bitmap } = useBitmap(typeof image === 'string' ? image : sourceOf(image))
  const stats = judgement?.imageStats
  const viewport = useImageViewport(
    stats?.width ? stats : (size ?? bitmap ?? { width: 1, height: 1 }),
  )
  const layers = useLayers(bitmap, judgement, heatmap)
  const outlineOf = (name: string) => {
    const corners = response!.regions.find((region) => region.name === name)?.polygon ?? []
    return corners.map((corner) => toFrame(poseOf(judgement!), corner))
  }
  return (
    <div className="try-result" aria-busy={stale}>
      <Stage
        label={text.marked}
        viewport={viewport}
        layers={layers}
        onBoxDrawn={bitmap && onBoxDrawn}
      >
        {boxes?.map((box, i) => (
          <g key={i}>
            <polygon className="marked-defect" points={toPoints(viewport, cornersOf(box))} />
            <text
              className="box-number"
              {...labelFor(
                'selectedDefect',
                imageToPane(viewport.transform, box, viewport.paneSize),
              )}
            >
              {i + 1}
            </text>
          </g>
        ))}
        {judgement?.regions.map(({ name, verdict }) => (
          <polygon
            key={name}
            className={`region verdict-${parseVerdict(verdict)}`}
            points={toPoints(viewport, outlineOf(name))}
          />
        ))}
        {response && <Sketch response={response} viewport={viewport} />}
      </Stage>
      {(response || children) && (
        <div className="findings">
          {children}
          {response && <Summary response={response} stale={stale} />}
          {response &&
            regionResults(response.judgement).map((result) => (
              <Findings key={result.name} response={response} result={result}>
                {result.name && <b>{result.name}</b>}
                {result.values.filter(isMainValue).map((value) => (
                  <ValueBar key={value.name} value={value} />
                ))}
              </Findings>
            ))}
        </div>
      )}
    </div>
  )
}

/** The verdict on the whole image, and how long it took. */
export function Summary({ response, stale }: { response: TryImageResponse; stale?: boolean }) {
  const text = useTexts(texts)
  const verdict = parseVerdict(response.judgement.verdict)
  const took = computeTime(response.judgement)
  const budget = milliseconds(response.budget)
  return (
    <p className="try-summary" role="status">
      <span data-testid="try-verdict" data-verdict={stale ? undefined : verdict}>
        <VerdictBadge verdict={verdict} />
      </span>
      {took > budget && <span className="error">{text.tooSlow(took, budget)}</span>}
      {took > 0 && took <= budget && <span className="muted">{text.took(took)}</span>}
    </p>
  )
}

/** One of the node's reasons, which are in English, as a sentence. */
export const Reason = ({ children }: { children: string }) => (
  <NodeText>
    {inPageWords(children)
      .replace(/^./, (first) => first.toUpperCase())
      .replace(/\.?$/, '.')}
  </NodeText>
)

/** Why a region was not judged. Its tool may have a reason, also in an image that another region fails. */
export function refusalOf({ sketches, judgement }: TryImageResponse, region: string): Problem {
  const cause = judgement.regions.find(({ name }) => name === region)?.cause ?? causeIn(judgement)
  const text = sketches.find(({ name }) => name === region)?.refusal || judgement.detail
  return { ...cause, text }
}

/** A region's defects and warnings, or why it was not judged. The children show its values. */
export function Findings(props: {
  response: TryImageResponse
  result: RegionResult
  children: ReactNode
}) {
  const { t, language } = useApp()
  const text = useTexts(texts)
  const { name, verdict, warning } = props.result
  const named = (it: Defect) => faultName(props.response, kindOf(it), language, it.tool)
  const defects = props.response.judgement.defects.filter(
    (defect) =>
      defect.called && (!defect.value || named(defect)) && (!name || defect.region === name),
  )
  const refusal =
    parseVerdict(verdict) === 'UNDETERMINED' ? refusalOf(props.response, name) : undefined
  const labelled = new Map(
    defects
      .toReversed() // the worst defect of a class is its first
      .map((d) => [
        named(d) || classLabelOf(d, t) + (d.count ? `: ${d.count.class}` : ''),
        d.verdict,
      ]),
  )
  return (
    <div className="findings" role="group" aria-label={text.resultOf(name || text.wholeImage)}>
      {props.children}
      {[...labelled].map(([label, called]) => (
        <VerdictBadge key={label} verdict={parseVerdict(called)}>
          {label}
        </VerdictBadge>
      ))}
      {refusal && (
        <Note tone="warning">
          <b>{text.notJudged}</b> <ProblemText problem={refusal} withoutLink />
        </Note>
      )}
      <EngineerDetails messages={[refusal?.text]} />
      {warning === 'overexposed' && <p className="muted">{t.overexposed}</p>}
      {warning === 'unsigned' && <Note tone="warning">{t.unsigned}</Note>}
    </div>
  )
}
