// Releases a draft once the engineer has accepted each objection, and each newly missed image (ADR 0074).
import type { ReactNode } from 'react'
import { QueuedImage } from '../../ui/QueuedImage.tsx'
import type { Objection } from '../../wire.gen.ts'
import { itemURL } from '../collection/context.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { baseName } from './api.ts'
import { texts } from './i18n/index.ts'

/** Device pixels. */
const imageWidth = 480

/** What a release must accept to lift the objection: a word for all of it, or else each of its images. */
const consentsOf = ({ consent, items }: Objection) => (consent ? [consent] : items)

export const isAcceptable = (objection: Objection) =>
  !objection.byRule && consentsOf(objection).length > 0

export const hasImages = ({ items }: Objection) => items.length > 0

interface Props {
  draft: number
  objections: Objection[]
  /** Puts an objection into words. */
  explain(objection: Objection): ReactNode
  /** Stand above the images. */
  children: ReactNode
  onSubmit(reason: string, accept: string[]): Promise<void>
  onClose(): void
}

export function AcceptDialog({ draft, objections, explain, children, onSubmit, onClose }: Props) {
  const text = useTexts(texts).release
  const ids = objections.flatMap(consentsOf)
  return (
    <FormDialog
      title={text.title(draft)}
      submit={text.acceptAction}
      withReason
      onSubmit={(reason) => onSubmit(reason, ids)}
      onClose={onClose}
    >
      {children}
      {objections.map((objection, i) => (
        <div key={i} className="versions-accept">
          <p>{explain(objection)}</p>
          {objection.consent && (
            <label className="versions-accept-whole">
              <span>
                <input type="checkbox" required />
                {text.acceptObjection}
              </span>
            </label>
          )}
          {objection.items.map((id, at) => (
            <label key={id}>
              <QueuedImage lazy alt="" src={itemURL(objection.testSet, { id }, imageWidth)} />
              <span>
                <input type="checkbox" required />
                {text.acceptImage(baseName(objection.itemNames[at]))}
              </span>
            </label>
          ))}
        </div>
      ))}
      <p className="muted">{objections.some(hasImages) ? text.acceptHint : text.consentHint}</p>
    </FormDialog>
  )
}
