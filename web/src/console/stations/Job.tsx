// A station's job order: its recipe and lot.
import { useState, type ChangeEvent } from 'react'
import { RefusedError, staleStatus } from '../../api/http.ts'
import { apiURL, call } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { formatDateTime } from '../../i18n/index.ts'
import type { SetJobRequest, Station } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup, recipeOf, setJob, stationQuery } from './api.ts'
import { texts } from './i18n/index.ts'

interface Props {
  station: Station
  onChanged(): void
}

export function Job({ station, onChanged }: Props) {
  const { isEngineer } = useApp()
  const text = useTexts(texts).job
  const [editing, setEditing] = useState(false)
  const { job } = station
  const facts = [
    [text.recipe, recipeOf(station) || text.noRecipe],
    [text.lot, job?.lot || '–'],
    [text.expiry, job?.expiry],
    [text.workOrder, job?.workOrder],
    [text.expected, job?.expected],
    ...Object.entries(job?.fields ?? {}),
    [text.setBy, job?.time && `${job.by}, ${formatDateTime(job.time)}`],
  ].filter(([, value]) => value)
  return (
    <Card title={text.title}>
      <div className="station-job">
        <dl>
          {facts.map(([term, value], i) => (
            <div key={i}>
              <dt>{term}</dt>
              <dd>{value}</dd>
            </div>
          ))}
        </dl>
        {isEngineer && (
          <button className="button-secondary" onClick={() => setEditing(true)}>
            {text.change}
          </button>
        )}
      </div>
      {editing && <JobDialog {...{ station, onChanged }} onClose={() => setEditing(false)} />}
    </Card>
  )
}

/** What a person has typed over the job order. */
type Edits = Partial<Record<'recipe' | 'lot' | 'expiry' | 'workOrder' | 'expected', string>>

function JobDialog({ station, onChanged, onClose }: Props & { onClose(): void }) {
  const { operator } = useApp()
  const text = useTexts(texts).job
  const recipes = useResource(apiURL('/v1/recipes'), 30_000)
  // The order that the form shows. It does not follow the station's, because the form must not change unnoticed.
  const [job, setShownJob] = useState(station.job)
  const [edits, setEdits] = useState<Edits>({})
  const form = {
    recipe: job?.recipe ?? '',
    lot: job?.lot ?? '',
    workOrder: job?.workOrder ?? '',
    expected: job?.expected ? `${job.expected}` : '',
    ...edits,
  }
  // The expiry and the fields of the running order must not slip into the order of another lot or product.
  const isSameLot = form.lot === job?.lot && form.recipe === job.recipe
  const expiry = edits.expiry ?? (isSameLot ? job.expiry : '')
  const endingFields = isSameLot ? [] : Object.keys(job?.fields ?? {})
  const control = (key: keyof Edits) => ({
    value: { ...form, expiry }[key],
    onChange: (event: ChangeEvent<HTMLInputElement | HTMLSelectElement>) =>
      setEdits({ ...edits, [key]: event.target.value }),
  })
  const known = recipes.value?.recipes.map(({ ref }) => ref?.name) ?? []
  const names = new Set([...known, job?.recipe].filter(Boolean))
  // The node would keep the recipe of an order that names none, so "none" ends the whole order.
  const ends = Boolean(job?.recipe) && !form.recipe

  /** Puts the edits onto the order that has come in between, and asks the person to look at the result. */
  const showConflict = async (error: unknown) => {
    if (!(error instanceof RefusedError) || error.status !== staleStatus) throw error
    const { job: theirs } = await call('GET /v1/job', { query: stationQuery(station) })
    setShownJob(theirs)
    // A date that was typed for the previous lot is not that of theirs.
    if (!('lot' in edits) && theirs?.lot !== job?.lot) setEdits({ ...edits, expiry: undefined })
    onChanged()
    throw new Error(text.conflict(theirs?.by ?? '', theirs?.recipe || '–', theirs?.lot || '–'))
  }
  const save = async () => {
    const sameRecipe = form.recipe === (job?.recipe ?? '')
    const order: Partial<SetJobRequest> = {
      ...form,
      expiry,
      // An inherited recipe binds no camera. A new lot must not change that.
      recipe: sameRecipe && job?.recipeKept && form.lot ? '' : form.recipe,
      product: sameRecipe ? job?.product : '',
      expected: Number(form.expected),
      fields: isSameLot ? job.fields : {},
    }
    await setJob(station, job, { ...(ends ? {} : order), by: operator }).catch(showConflict)
    onChanged()
  }
  return (
    <FormDialog title={text.title} submit={text.save} onSubmit={save} onClose={onClose}>
      <ErrorText error={recipes.error} />
      <Field
        label={text.recipe}
        hint={recipes.value && names.size === 0 ? text.teachFirst : undefined}
      >
        <select {...control('recipe')}>
          <option value="">{job?.recipe ? text.end : text.noRecipe}</option>
          {[...names].map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </Field>
      {!ends && (
        <>
          <div className="fields">
            <Field label={text.lot}>
              <input {...control('lot')} />
            </Field>
            <Field label={text.expiry}>
              <input type="date" {...control('expiry')} />
            </Field>
          </div>
          <div className="fields">
            <Field label={text.workOrder}>
              <input {...control('workOrder')} />
            </Field>
            <Field label={text.expected}>
              <input type="number" min={0} max={2 ** 31 - 1} {...control('expected')} />
            </Field>
          </div>
        </>
      )}
      {endingFields.length > 0 && (
        <Note tone="warning">{text.fieldsEnd(endingFields.join(', '))}</Note>
      )}
      {!inSetup(station) && <Note tone="warning">{text.inProduction}</Note>}
    </FormDialog>
  )
}
