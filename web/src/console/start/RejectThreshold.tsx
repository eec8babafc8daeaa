import { useState } from 'react'
import { longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import type { Judgement, Recipe } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Field } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { proposeThreshold } from './api.ts'
import { texts } from './i18n/index.ts'

interface Props {
  recipe: Recipe
  judgement?: Judgement
  /** Called when the dialog opens or closes, so that the part can be held on the screen. */
  onOpen?(open: boolean): void
  onChanged(): void
}

/** Offers to reject parts like one that a taught model has only sent to review. */
export function RejectThreshold({ recipe, judgement, onOpen, onChanged }: Props) {
  const { operator: by } = useApp()
  const text = useTexts(texts).reject
  // The dialog keeps the revision that it was opened on, so that the node refuses to overwrite a newer one.
  const [form, setForm] = useState<{ recipe: Recipe; score: string; threshold: string }>()
  const show = (to?: typeof form) => {
    setForm(to)
    onOpen?.(Boolean(to))
  }
  if (form) {
    const { ref, model, classes } = form.recipe
    const { reviewAt } = classes['*']
    const release = async (reason: string) => {
      const thresholds = { reviewAt, rejectAt: Number(form.threshold) }
      const body = {
        digest: ref.digest,
        modelDigest: model.digest,
        class: '*',
        thresholds,
        by,
        reason,
      }
      await longCall('POST /v1/recipes/{recipe}/thresholds', { path: { recipe: ref.name }, body })
      onChanged()
    }
    return (
      <FormDialog
        title={text.action}
        submit={text.release}
        withReason
        reason={text.reason(form.score)}
        onSubmit={release}
        onClose={() => show()}
      >
        <p>{text.explanation(form.score, reviewAt.toFixed(2))}</p>
        <Field label={text.threshold} hint={text.thresholdHint}>
          <input
            type="number"
            required
            min={reviewAt}
            max={1}
            step="any"
            value={form.threshold}
            onChange={({ target }) => setForm({ ...form, threshold: target.value })}
          />
        </Field>
      </FormDialog>
    )
  }

  const rule = recipe.classes['*']
  const score = Math.max(0, ...(judgement?.defects.map((it) => it.score) ?? []))
  const isSuspect =
    judgement?.verdict === 'VERDICT_REVIEW' && judgement.model?.digest === recipe.model?.digest
  if (!rule || !isSuspect || score < rule.reviewAt || score >= rule.rejectAt) return null
  const threshold = String(proposeThreshold(rule.reviewAt, score))
  return (
    <>
      <p>{text.waits}</p>
      <div className="button-row">
        <Button onClick={() => show({ recipe, score: score.toFixed(2), threshold })}>
          {text.action}
        </Button>
      </div>
    </>
  )
}
