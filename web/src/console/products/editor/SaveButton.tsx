import { useState } from 'react'
import { longCall } from '../../../api/routes.ts'
import { useApp } from '../../../app/context.ts'
import { navigate, path } from '../../../app/route.ts'
import { FormDialog } from '../../ui/FormDialog.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { toEdited, toForm } from '../try/api.ts'
import { useEditing } from './context.ts'
import { forget } from './edits.ts'
import { texts } from './i18n/index.ts'

export function SaveButton({ editKey, canSave }: { editKey: string; canSave: boolean }) {
  const { operator } = useApp()
  const text = useTexts(texts)
  const { name, edit } = useEditing()
  const [saving, setSaving] = useState(false)
  const save = async (reason: string) => {
    const { models, ...change } = toEdited(edit)
    const request = { recipes: [{ ...change, base: edit.base }], models, by: operator, reason }
    const { draft } = await longCall('POST /v1/drafts', { body: toForm(request, edit.templates) })
    forget(editKey)
    navigate(path`versions/${name}`, { draft: draft.id })
  }
  return (
    <>
      <button className="button-primary" disabled={!canSave} onClick={() => setSaving(true)}>
        {text.save}
      </button>
      {saving && (
        <FormDialog title={text.save} submit={text.saveAndReview} withReason onSubmit={save} onClose={() => setSaving(false)}>
          <p>{text.saveHint}</p>
        </FormDialog>
      )}
    </>
  )
}
