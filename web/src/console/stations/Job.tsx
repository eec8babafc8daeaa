// A station's job order: its recipe and lot.
import { useState, type ChangeEvent } from 'react'
import { apiURL } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { formatDateTime } from '../../i18n/index.ts'
import type { SetJobRequest, Station } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { useTexts } from '../ui/useTexts.ts'
import { inSetup, recipeOf, setJob } from './api.ts'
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
    [text.setBy, job?.time && `${job.by}, ${formatDateTime(job.time)}`],
  ].filter(([, value]) => value)
  return (
    <Card title={text.title}>
      <div className="station-job">
        <dl>
          {facts.map(([term, value]) => (
            <div key={term}>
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

function JobDialog({ station, onChanged, onClose }: Props & { onClose(): void }) {
  const { operator } = useApp()
  const text = useTexts(texts).job
  const recipes = useResource(apiURL('/v1/recipes'), 30_000)
  const [job] = useState(station.job)
  const [form, setForm] = useState({
    recipe: job?.recipe ?? '',
    lot: job?.lot ?? '',
    workOrder: job?.workOrder ?? '',
    expected: job?.expected ? `${job.expected}` : '',
  })
  // The expiry of the running order must not slip into the order of another lot or product.
  const [typedExpiry, setTypedExpiry] = useState<string>()
  const isSameLot = form.lot === job?.lot && form.recipe === job.recipe
  const expiry = typedExpiry ?? (isSameLot ? job.expiry : '')
  const control = (key: keyof typeof form) => ({
    value: form[key],
    onChange: (event: ChangeEvent<HTMLInputElement | HTMLSelectElement>) =>
      setForm({ ...form, [key]: event.target.value }),
  })
  const known = recipes.value?.recipes.map(({ ref }) => ref?.name) ?? []
  const names = new Set([...known, job?.recipe].filter(Boolean))
  // The node would keep the recipe of an order that names none, so "none" ends the whole order.
  const ends = Boolean(job?.recipe) && !form.recipe

  const save = async () => {
    const sameRecipe = form.recipe === (job?.recipe ?? '')
    const order: Partial<SetJobRequest> = {
      ...form,
      expiry,
      // An inherited recipe binds no camera. A new lot must not change that.
      recipe: sameRecipe && job?.recipeKept && form.lot ? '' : form.recipe,
      product: sameRecipe ? job?.product : '',
      expected: Number(form.expected),
    }
    await setJob(station, { ...(ends ? {} : order), by: operator })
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
              <input
                type="date"
                value={expiry}
                onChange={({ target }) => setTypedExpiry(target.value)}
              />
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
      {!inSetup(station) && <Note tone="warning">{text.inProduction}</Note>}
    </FormDialog>
  )
}
