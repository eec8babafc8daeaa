import { useState } from 'react'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { formatDateTime } from '../../i18n/index.ts'
import { regionResults } from '../../state/item.ts'
import type { Station, Study } from '../../wire.gen.ts'
import { inSetup, linkTo, nameOf } from '../stations/api.ts'
import { usePages } from '../system/usePages.tsx'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { Table } from '../ui/Table.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { Progress, subjectTitle } from './StudyReport.tsx'
import { useChosenFrame } from './useChosenFrame.tsx'

const linkToStudy = (study: Study) => `${linkTo(study)}?study=${study.id}`

/** A station's studies. In production, a station without any shows nothing. */
export function Studies({ station }: { station: Station }) {
  const { t, isEngineer } = useApp()
  const text = useTexts(texts).study
  const { page, pager } = usePages(
    apiURL('/v1/studies', { query: { ...nameOf(station), page_size: 10 } }),
  )
  const [creating, setCreating] = useState(false)
  const rows = page.value?.studies ?? []
  const create = isEngineer && inSetup(station) && (
    <button className="button-secondary" onClick={() => setCreating(true)}>
      {text.create}
    </button>
  )
  if (rows.length === 0 && !create && !creating) return null
  return (
    <Card title={text.title} actions={create}>
      <ErrorText error={page.error} />
      <Table
        label={text.title}
        rows={rows}
        keyOf={({ id }) => id}
        empty={text.none}
        columns={[
          {
            title: text.kind,
            cell: (study) => (
              <a className="station-link" href={linkToStudy(study)}>
                {text.kinds[study.plan!.kind]}
              </a>
            ),
          },
          {
            title: text.subject,
            cell: (study) =>
              `${study.recipe!.name}: ${subjectTitle(study.plan!, t) || text.wholeImage}`,
          },
          { title: text.begun, cell: ({ at, by }) => `${formatDateTime(at!)}, ${by}` },
          { title: text.result, cell: (study) => <Progress study={study} /> },
        ]}
      />
      {pager}
      {creating && <NewStudy station={station} onClose={() => setCreating(false)} />}
    </Card>
  )
}

/** The sizes that AIAG and VDA 5 recommend. */
const usualPlans = {
  STUDY_KIND_TYPE1: { reference: '', trials: '50' },
  STUDY_KIND_GRR: { parts: '10', trials: '3' },
  STUDY_KIND_ATTRIBUTE: { parts: '50', goodParts: '25', trials: '3' },
}

type Numbers = Partial<Record<'reference' | 'parts' | 'goodParts' | 'trials', string>>

function NewStudy({ station, onClose }: { station: Station; onClose(): void }) {
  const { t, operator } = useApp()
  const text = useTexts(texts).study
  const { frame, chooser } = useChosenFrame(station)
  const [kind, setKind] = useState<keyof typeof usualPlans>('STUDY_KIND_TYPE1')
  const [numbers, setNumbers] = useState<Numbers>(usualPlans[kind])
  const [appraisers, setAppraisers] = useState(operator)
  const [chosen, setChosen] = useState('')

  const regions = frame ? regionResults(frame) : []
  const subjects =
    kind === 'STUDY_KIND_ATTRIBUTE'
      ? ['', ...regions.map(({ name }) => name)].map((region) => ({ region, value: '' }))
      : regions.flatMap(({ name: region, values }) =>
          values
            .filter(({ min, max }) => (min ?? max) !== undefined)
            .map(({ name: value }) => ({ region, value })),
        )
  const subject = chosen ? subjects.find((it) => subjectOf(it) === chosen) : subjects.at(0)
  const create = async () => {
    if (!frame || !subject) throw new Error(text.nothingMeasured)
    const plan = {
      kind,
      ...subject,
      reference: numbers.reference ? Number(numbers.reference) : undefined,
      parts: Number(numbers.parts ?? 1),
      goodParts: Number(numbers.goodParts ?? 0),
      trials: Number(numbers.trials),
      appraisers: appraisers.split(/[,，、]/).flatMap((name) => name.trim() || []),
    }
    location.hash = linkToStudy(
      await call('POST /v1/studies', { body: { plan, result: frame.id, by: operator } }),
    )
  }
  const changeKind = (to: typeof kind) => {
    setKind(to)
    setNumbers(usualPlans[to])
    setChosen('')
  }
  return (
    <FormDialog title={text.create} submit={text.begin} onSubmit={create} onClose={onClose}>
      <Field label={text.kind} hint={text.kindHints[kind]}>
        <select value={kind} onChange={(e) => changeKind(e.target.value as typeof kind)}>
          {Object.keys(usualPlans).map((name) => (
            <option key={name} value={name}>
              {text.kinds[name]}
            </option>
          ))}
        </select>
      </Field>
      {chooser}
      {frame && !subject && <Note tone="warning">{text.nothingMeasured}</Note>}
      {subject && (
        <Field label={text.subject}>
          <select value={subjectOf(subject)} onChange={(e) => setChosen(e.target.value)}>
            {subjects.map((it) => (
              <option key={subjectOf(it)} value={subjectOf(it)}>
                {subjectTitle(it, t) || text.wholeImage}
              </option>
            ))}
          </select>
        </Field>
      )}
      <div className="fields">
        {(Object.keys(numbers) as (keyof Numbers)[]).map((name) => (
          <Field key={name} label={text[name]}>
            <input
              required
              type="number"
              step={name === 'reference' ? 'any' : 1}
              value={numbers[name]}
              onChange={(e) => setNumbers({ ...numbers, [name]: e.target.value })}
            />
          </Field>
        ))}
      </div>
      <Field
        label={text.appraiser}
        hint={kind === 'STUDY_KIND_TYPE1' ? undefined : text.appraisersHint}
      >
        <input required value={appraisers} onChange={(e) => setAppraisers(e.target.value)} />
      </Field>
    </FormDialog>
  )
}

const subjectOf = (plan: { region: string; value: string }) => `${plan.region} ${plan.value}`.trim()
