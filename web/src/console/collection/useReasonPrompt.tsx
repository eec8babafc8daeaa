import { useState } from 'react'
import { lacksReason } from '../../api/http.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

type Edit = (reason: string) => Promise<unknown>

/**
 * Only the node knows whether an edit takes an image out of a release rule's counts. So `attempt` first sends the edit
 * without a reason, and `dialog` asks for one and repeats the edit if the node demands that.
 */
export function useReasonPrompt(words?: typeof texts.en.exclusion) {
  const { exclusion } = useTexts(texts)
  const text = words ?? exclusion
  const [refused, setRefused] = useState<{ edit: Edit }>()
  const attempt = async (edit: Edit) => {
    try {
      await edit('')
    } catch (error) {
      if (!lacksReason(error)) throw error
      setRefused({ edit })
    }
  }
  const dialog = refused && (
    <FormDialog
      title={text.title}
      submit={text.submit}
      withReason
      onSubmit={refused.edit}
      onClose={() => setRefused(undefined)}
    >
      <p>{text.why}</p>
    </FormDialog>
  )
  return { attempt, dialog }
}
