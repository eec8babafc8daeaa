import { Check } from 'lucide-react'
import { useState } from 'react'
import { useApp } from '../../app/context.ts'
import { formatAge } from '../../i18n/index.ts'
import { useElapsed } from '../../ui/hooks.ts'
import { texts } from '../i18n/index.ts'
import { useTexts } from './useTexts.ts'

interface Props {
  steps: string[]
  /** The index of the step that runs. */
  at: number
  /** Of that step, from 0 to 1. Without it, the bar only shows that something runs. */
  share?: number
  onCancel?(): void
}

/** Long work: its steps, how far it is, and how long it has taken. */
export function Steps({ steps, at, share, onCancel }: Props) {
  const { t } = useApp()
  const [began] = useState(() => performance.now())
  const elapsed = useElapsed(began)
  return (
    <div className="work-steps">
      <div className="grow">
        <ol>
          {steps.map((step, i) => (
            <li key={step} aria-current={i === at && 'step'}>
              {i < at && <Check size={15} aria-hidden />}
              {step}
            </li>
          ))}
        </ol>
        <progress aria-label={steps[at]} value={share} />
      </div>
      <span className="muted">{formatAge(elapsed, t)}</span>
      {onCancel && (
        <button type="button" className="button-secondary" onClick={onCancel}>
          {t.cancel}
        </button>
      )}
    </div>
  )
}

/** Steps that follow an upload. uploaded is that of useRequest. Without steps, the node checks the files. */
export function UploadSteps({ uploaded = 0, ...props }: Partial<Props> & { uploaded?: number }) {
  const text = useTexts(texts)
  const { steps = [text.checking], at = 0, share } = props
  const position = uploaded < 1 ? { at: 0, share: uploaded } : { at: at + 1, share }
  return <Steps steps={[text.uploading, ...steps]} {...position} onCancel={props.onCancel} />
}
