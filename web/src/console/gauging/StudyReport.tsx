import type { ReactNode } from 'react'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { characteristicName, formatLimits, valueName } from '../../details/values.ts'
import type { Texts } from '../../i18n/index.ts'
import { formatFixed, formatModels } from '../../i18n/index.ts'
import { formatPercent } from '../../line/format.ts'
import { parseVerdict } from '../../state/item.ts'
import { ProductVersion } from '../../ui/ProductVersion.tsx'
import { formatterFor, RunChart } from '../../ui/RunChart.tsx'
import type { Study, StudySample } from '../../wire.gen.ts'
import { Card, Note, Status, type Tone } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { weakestPoint } from './grr.ts'
import { GrrCharts } from './GrrCharts.tsx'
import { texts } from './i18n/index.ts'

/** The subject in words. It is empty for the whole image. */
export const subjectTitle = ({ region, value }: { region: string; value: string }, t: Texts) =>
  value ? characteristicName(region, value, t) : region

const tones: Record<string, Tone | undefined> = {
  STUDY_RATING_ACCEPTABLE: 'good',
  STUDY_RATING_UNACCEPTABLE: 'bad',
}

/** The rating, or how far the study has come. */
export function Progress({ study: { report, plan, taken } }: { study: Study }) {
  const text = useTexts(texts).study
  if (report) {
    return <Status tone={tones[report.rating] ?? 'warning'}>{text.ratings[report.rating]}</Status>
  }
  return (
    <Status tone="neutral">
      {text.taken(taken, plan!.parts * plan!.trials * plan!.appraisers.length)}
    </Status>
  )
}

/** Rows without a value are left out. */
const Facts = ({ rows }: { rows: [string, ReactNode][] }) => (
  <dl>
    {rows
      .filter(([, value]) => value)
      .map(([term, value]) => (
        <div key={term}>
          <dt>{term}</dt>
          <dd>{value}</dd>
        </div>
      ))}
  </dl>
)

export function Conditions({ study }: { study: Study }) {
  const { t } = useApp()
  const { study: text, calibration, camera } = useTexts(texts)
  const { samples, taken, model } = study
  const plan = study.plan!
  const optics = study.optics!
  const value = study.value!
  const timeOf = (i: number) => samples[i].localTime.slice(0, 16)
  return (
    <Card title={text.conditions}>
      <Facts
        rows={[
          [
            t.product,
            <ProductVersion key={study.id} recipe={study.recipe!} model={model} at={study.at} />,
          ],
          [t.model, model?.name && formatModels(model, t)],
          [camera, [optics.camera, study.view].filter(Boolean).join(', ')],
          [calibration.sensor, optics.sensor],
          [
            calibration.title,
            optics.calibration ? `${calibration.version} ${optics.calibration}` : text.uncalibrated,
          ],
          [
            text.subject,
            value.name &&
              `${[valueName(value.name, t), value.unit].filter(Boolean).join(', ')} ${formatLimits(value, t)}`,
          ],
          [text.reference, plan.reference !== undefined && `${plan.reference} ${value.unit}`],
          [text.goodParts, plan.goodParts > 0 && `1 – ${plan.goodParts}`],
          [text.trials, String(plan.trials)],
          [text.appraiser, plan.appraisers.join(', ')],
          [text.time, taken > 0 && `${timeOf(0)} – ${timeOf(taken - 1)}`],
          [text.id, `${study.id}, ${study.by}`],
        ]}
      />
    </Card>
  )
}

/** Whether the station may be used. For a Gauge R&R, also the figure that decides this, and what to improve. */
function Conclusion({ study }: { study: Study }) {
  const text = useTexts(texts).study
  const { figures, rating } = study.report!
  const reasons = []
  if (rating === 'STUDY_RATING_UNSPECIFIED') {
    reasons.push(text.noSpread)
  } else if (study.plan!.kind === 'STUDY_KIND_GRR') {
    reasons.push(
      'grr_of_tolerance' in figures
        ? text.shareOfTolerance(formatPercent(figures.grr_of_tolerance))
        : text.shareOfTotal(formatPercent(figures.grr_of_total)),
    )
    if (rating !== 'STUDY_RATING_ACCEPTABLE') reasons.push(text.remedies[weakestPoint(figures)])
  }
  return (
    <section aria-label={text.conclusion}>
      <Note tone={tones[rating] ?? 'warning'}>
        <b className="study-conclusion">{text.conclusions[rating]}</b> {reasons.join(' ')}
      </Note>
    </section>
  )
}

const inUnit = ['mean', 'bias', 'sd', 'ev', 'av', 'interaction', 'grr', 'pv', 'tv']
const ratios = ['cg', 'cgk', 'kappa', 'interaction_p']

export function Report({ study }: { study: Study }) {
  const text = useTexts(texts).study
  const { figures } = study.report!
  const { kind, reference = 0 } = study.plan!
  const { unit, min = 0, max = 0 } = study.value!
  const format = (name: string, x: number) => {
    if (inUnit.includes(name)) return `${formatterFor(figures.sd ?? figures.grr)(x)} ${unit}`
    if (ratios.includes(name)) return formatFixed(x, 2)
    return name === 'ndc' ? String(x) : formatPercent(x)
  }
  const band = 0.1 * (max - min)
  const links = (samples: StudySample[]) => (
    <div className="study-samples">
      {samples.map((sample) => (
        <SampleLink key={sample.result} {...{ study, sample }} />
      ))}
    </div>
  )
  return (
    <>
      <Conclusion study={study} />
      {kind === 'STUDY_KIND_GRR' && <GrrCharts study={study} />}
      <Card title={text.result}>
        <Facts
          rows={Object.entries(text.figures).map(([name, title]) => [
            title,
            name in figures && format(name, figures[name]),
          ])}
        />
        <p className="muted">{text.criteria[kind]}</p>
        {kind === 'STUDY_KIND_TYPE1' && (
          <RunChart
            title={text.runChart}
            values={study.samples.map(({ number }) => number)}
            levels={[
              { at: reference, kind: 'centre' },
              { at: reference - band, kind: 'limit' },
              { at: reference + band, kind: 'limit' },
            ]}
            isUnusual={(x) => Math.abs(x - reference) > band}
          />
        )}
      </Card>
      <Conditions study={study} />
      <Card title={text.samples}>
        <Table
          label={text.samples}
          rows={Array.from({ length: study.plan!.parts }, (_, i) => i + 1)}
          keyOf={String}
          empty=""
          columns={[
            { title: text.part, cell: String },
            ...study.plan!.appraisers.map((title, i) => ({
              title,
              cell: (part: number) =>
                links(study.samples.filter((it) => it.part === part && it.appraiser === i + 1)),
            })),
          ]}
        />
      </Card>
      {study.withdrawn.length > 0 && <Card title={text.withdrawn}>{links(study.withdrawn)}</Card>}
    </>
  )
}

/** A sample's value or verdict. It opens the image. */
function SampleLink({ study, sample }: { study: Study; sample: StudySample }) {
  const { t } = useApp()
  const { value, goodParts } = study.plan!
  const verdict = parseVerdict(sample.verdict)
  const isWrong = !value && (verdict === 'PASS') !== sample.part <= goodParts
  const url = apiURL('/v1/studies/{id}/samples/{result}/view', {
    path: { id: study.id, result: sample.result },
  })
  return (
    <a
      href={url}
      target="_blank"
      rel="noreferrer"
      className={isWrong ? 'error' : ''}
      title={`${sample.localTime}, ${sample.by}`}
    >
      {value ? sample.number : t.verdicts[verdict]}
    </a>
  )
}
