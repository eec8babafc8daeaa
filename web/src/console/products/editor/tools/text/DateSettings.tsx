// The settings of the dates in a printed line or a code. In each, `path` leads to the tool's keys.
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NumberSetting, TextSetting } from '../../controls.tsx'
import { keysAt, textAt } from '../../recipe.ts'
import type { Path } from '../../yamlEdit.ts'
import { texts } from './i18n/index.ts'

const dateKeys = ['date_format', 'offset_months', 'offset_days']
const coderKeys = ['midnight_minutes', 'day_begins', 'short_month']

/** A date's keys stay in view after its field has left the line, so that they can be emptied. */
function useDates(path: Path) {
  const { recipe } = useEditing()
  const keys = keysAt(recipe, path)
  const line = textAt(recipe, [...path, 'expect']) + textAt(recipe, [...path, 'pattern'])
  return {
    hasDate:
      /[{<]date[}>]/.test(line) || [...dateKeys, ...coderKeys].some((it) => keys.includes(it)),
    hasSecond: /[{<]date2[}>]/.test(line) || keys.includes('date2'),
  }
}

export function DateSettings({ path }: { path: Path }) {
  const text = useTexts(texts)
  const { hasDate, hasSecond } = useDates(path)
  const row = (label: string, at: Path) => (
    <div className="triple">
      <TextSetting label={label} path={[...at, 'date_format']} />
      <NumberSetting label={text.offsetMonths} path={[...at, 'offset_months']} placeholder="0" />
      <NumberSetting label={text.offset} path={[...at, 'offset_days']} placeholder="0" />
    </div>
  )
  return (
    <>
      {hasDate && row(text.dateFormat, path)}
      {hasSecond && row(text.secondFormat, [...path, 'date2'])}
      {hasDate && <p className="muted">{text.dateHint}</p>}
    </>
  )
}

/** The settings that must equal those of the printer. */
export function CoderSettings({ path }: { path: Path }) {
  const text = useTexts(texts)
  if (!useDates(path).hasDate) return null
  return (
    <>
      <div className="pair">
        <TextSetting label={text.dayBegins} path={[...path, 'day_begins']} placeholder="00:00" />
        <NumberSetting
          label={text.midnight}
          path={[...path, 'midnight_minutes']}
          placeholder="10"
        />
      </div>
      <p className="muted">{text.dayBeginsHint}</p>
      <ChoiceSetting
        label={text.shortMonth}
        path={[...path, 'short_month']}
        fallback="last_day"
        options={Object.entries(text.shortMonths)}
      />
    </>
  )
}
