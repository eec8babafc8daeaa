import { useEffect, useState } from 'react'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { texts as tryTexts } from '../products/try/i18n/index.ts'
import { SkippedFiles } from '../products/try/SkippedFiles.tsx'
import { FormDialog } from '../ui/FormDialog.tsx'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { clearRemarks, forgetImages, isDue, uploadImages, useAdditions } from './additions.ts'
import type { Selector } from './additions.ts'
import { texts } from './i18n/index.ts'

/** Says what has become of the images that a person has added. With `sends`, it also uploads these images. */
export function ImageNotes({ product, sends }: { product: string; sends?: Selector }) {
  const { t, operator } = useApp()
  const text = useTexts(texts)
  const { nothingAdded } = useTexts(tryTexts)
  const [asksReason, setAsksReason] = useState(false)
  const { all, error, needsReason, ...remarks } = useAdditions(product)
  const { skipped, notes, refusal, rejected, leftOut, otherUse } = remarks
  const upload = (reason?: string) => uploadImages(product, operator, sends, reason)
  useEffect(() => {
    if (sends && all.some(sends) && !error) void upload()
  }, [all, sends])
  const lists = [Object.keys(skipped), notes, rejected, leftOut, otherUse]
  const isStopped = Boolean(error && sends)
  if (!isStopped && !refusal && lists.every((it) => it.length === 0)) return null
  const notAdded = rejected.length + (isStopped ? all.filter(sends!).length : 0)
  return (
    <Note tone="warning">
      {notAdded > 0 && <b>{text.strip.notAdded(notAdded)}</b>}
      {[...rejected, ...notes].map((sentence, i) => (
        <p key={i}>
          <NodeText>{sentence}</NodeText>
        </p>
      ))}
      <SkippedFiles skipped={skipped} />
      {leftOut.length > 0 && <p>{text.leftOut(leftOut.join(', '))}</p>}
      {otherUse.length > 0 && <p>{text.otherUse(otherUse.join(', '))}</p>}
      <ErrorText error={refusal ? nothingAdded(refusal) : error} />
      {isStopped ? (
        <div className="button-row">
          <Button onClick={() => (needsReason ? setAsksReason(true) : void upload())}>
            {needsReason ? text.exclusion.title : t.tryAgain}
          </Button>
          <Button onClick={() => forgetImages(product, isDue)}>{text.strip.discard}</Button>
        </div>
      ) : (
        <Button onClick={() => clearRemarks(product)}>{text.strip.dismiss}</Button>
      )}
      {asksReason && (
        <FormDialog
          title={text.exclusion.title}
          submit={text.exclusion.submit}
          withReason
          onSubmit={async (reason) => void upload(reason)}
          onClose={() => setAsksReason(false)}
        >
          <p>{text.exclusion.why}</p>
        </FormDialog>
      )}
    </Note>
  )
}
