import { useApp } from '../../app/context.ts'
import { Dialog } from '../../ui/Dialog.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { useBoxQuestion } from './additions.ts'
import { texts } from './i18n/index.ts'

/** Asks what the boxes mark in a folder that is given as good. None of its images is added before the answer. */
export function BoxQuestion() {
  const { t } = useApp()
  const text = useTexts(texts).boxQuestion
  const question = useBoxQuestion()
  if (!question) return null
  const { images, answer } = question
  return (
    <Dialog title={text.title} className="form-dialog" persistent onClose={() => answer()}>
      <p>{text.found(images)}</p>
      <p className="muted">{text.effect}</p>
      <div className="button-row end">
        <Button onClick={() => answer()}>{t.cancel}</Button>
        <Button confirms onClick={() => answer('defects')}>
          {text.defects}
        </Button>
        <Button confirms onClick={() => answer('parts')}>
          {text.parts}
        </Button>
      </div>
    </Dialog>
  )
}
