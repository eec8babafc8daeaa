import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'

interface Props {
  checked: boolean
  disabled?: boolean
  /** Names the check, if the screen has a switch for each of several checks. */
  tool?: string
  onChange(checked: boolean): void
}

/** The switch for lines whose light changes its colour. */
export function IgnoreColour({ checked, disabled, tool, onChange }: Props) {
  const text = useTexts(texts).ignoreColour
  return (
    <label className="check" title={text.hint}>
      <input
        type="checkbox"
        checked={checked}
        disabled={disabled}
        onChange={() => onChange(!checked)}
      />
      {tool ? text.of(tool) : text.label}
      {checked && <span className="muted">{text.price}</span>}
    </label>
  )
}
