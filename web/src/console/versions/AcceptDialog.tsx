// Releases a draft that newly misses some bad images, once the engineer has accepted each of them (ADR 0177).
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

/** Whether a consent to each of its images lifts the objection. */
export const isAcceptable = ({ byRule, items }: Objection) => !byRule && items.length > 0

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
  const ids = objections.flatMap(({ items }) => items)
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
      <p className="muted">{text.acceptHint}</p>
    </FormDialog>
  )
}
