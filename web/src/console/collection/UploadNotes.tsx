import { useEffect } from 'react'
import { useApp } from '../../app/context.ts'
import { NodeText } from '../../problems/NodeText.tsx'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { isDue, uploadImages, useAdditions } from './additions.ts'
import { texts } from './i18n/index.ts'

/** Uploads the filmstrip's new images, and says which of them have not arrived. It belongs on every tab of a saved product. */
export function UploadNotes({ product }: { product: string }) {
  const { t, operator } = useApp()
  const text = useTexts(texts).strip
  const { all, error, rejected } = useAdditions(product)
  const due = all.filter(isDue).length
  const upload = () => void uploadImages(product, operator)
  useEffect(() => {
    if (due > 0 && !error) upload()
  }, [all])
  if (!error && rejected.length === 0) return null
  return (
    <Note tone="warning">
      <b>{text.notAdded(rejected.length + (error ? due : 0))}</b>
      {rejected.map((why) => (
        <p key={why}>
          <NodeText>{why}</NodeText>
        </p>
      ))}
      <ErrorText error={error} />
      {error && <Button onClick={upload}>{t.tryAgain}</Button>}
    </Note>
  )
}
