// The settings of the dates in a printed line or a code. In each, `path` leads to the tool's keys.
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting, NumberSetting, TextSetting } from '../../controls.tsx'
import { keysAt, textAt } from '../../recipe.ts'
import { removeValue, setValue, type Path } from '../../yamlEdit.ts'
import { texts } from './i18n/index.ts'

const dateKeys = ['date_format', 'offset_months', 'offset_days', 'round_to', 'date_from']
const coderKeys = ['midnight_minutes', 'day_begins', 'short_month', 'month_names']

/** The lists that a proposal recognises, each with its country. The empty list means English. */
const monthLists = [
  ['', 'english'],
  ['JA FE MR AL MA JN JL AU SE OC NO DE', 'canada'],
  ['JAN FEB MRZ APR MAI JUN JUL AUG SEP OKT NOV DEZ', 'germany'],
  ['JAN FEB MÄR APR MAI JUN JUL AUG SEP OKT NOV DEZ', 'germany'],
  ['JAN FEV MAR AVR MAI JUN JUL AOU SEP OCT NOV DEC', 'france'],
  ['JANV FÉVR MARS AVR MAI JUIN JUIL AOÛT SEPT OCT NOV DÉC', 'france'],
  ['ENE FEB MAR ABR MAY JUN JUL AGO SEP OCT NOV DIC', 'spain'],
] as const

/** A date's keys stay in view after its field has left the line, so that they can be emptied. */
function useDates(path: Path) {
  const { recipe } = useEditing()
  const keys = keysAt(recipe, path)
  const line = textAt(recipe, [...path, 'expect']) + textAt(recipe, [...path, 'pattern'])
  return {
    hasDate:
      /[{<]date[}>]/.test(line) || [...dateKeys, ...coderKeys].some((it) => keys.includes(it)),
    hasSecond: /[{<]date2[}>]/.test(line) || keys.includes('date2'),
    fromOrder: [path, [...path, 'date2']].some(
      (at) => textAt(recipe, [...at, 'date_from']) === 'job_order',
    ),
  }
}

export function DateSettings({ path }: { path: Path }) {
  const text = useTexts(texts)
  const { hasDate, hasSecond, fromOrder } = useDates(path)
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
      {hasDate && <p className="muted">{fromOrder ? text.orderHint : text.dateHint}</p>}
    </>
  )
}

/** Where each date counts from, how it is rounded, and how its months are named. */
function DateRules({ path }: { path: Path }) {
  const text = useTexts(texts)
  const { hasSecond } = useDates(path)
  const { recipe, changeText } = useEditing()
  const hasNames = [path, [...path, 'date2']].some((at) =>
    textAt(recipe, [...at, 'date_format']).includes('MMM'),
  )
  const names = [...path, 'month_names']
  // The lot's expiry already contains the shelf life and the rounding.
  const setOrigin = (at: Path) => (origin: string) =>
    changeText((yaml) =>
      ['offset_months', 'offset_days', 'round_to'].reduce(
        (rest, key) => removeValue(rest, [...at, key]),
        setValue(yaml, [...at, 'date_from'], origin),
      ),
    )
  const row = (label: string, at: Path) => (
    <div className="pair">
      <ChoiceSetting
        label={label}
        path={[...at, 'date_from']}
        fallback="capture"
        options={Object.entries(text.origins)}
        onChosen={setOrigin(at)}
      />
      <ChoiceSetting
        label={text.roundTo}
        path={[...at, 'round_to']}
        options={Object.entries(text.roundings)}
      />
    </div>
  )
  return (
    <>
      {row(text.dateFrom, path)}
      {hasSecond && row(text.secondFrom, [...path, 'date2'])}
      {(hasNames || keysAt(recipe, path).includes('month_names')) && (
        <ChoiceSetting
          label={text.monthNames}
          path={names}
          options={monthLists.map(([list, country]) => [
            list.replaceAll(' ', ','),
            `${text.countries[country]} ${list}`,
          ])}
          onChosen={(list) =>
            changeText((yaml) =>
              list ? setValue(yaml, names, list.split(',')) : removeValue(yaml, names),
            )
          }
        />
      )}
    </>
  )
}

/** The settings that must equal those of the printer. */
export function CoderSettings({ path }: { path: Path }) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const { hasDate, hasSecond } = useDates(path)
  if (!hasDate) return null
  const dates = hasSecond ? [path, [...path, 'date2']] : [path]
  const followsClock = dates.some((at) => textAt(recipe, [...at, 'date_from']) !== 'job_order')
  const mayMeetShortMonth = dates.some(
    (at) =>
      Number(textAt(recipe, [...at, 'offset_months'])) && !textAt(recipe, [...at, 'round_to']),
  )
  return (
    <>
      <DateRules path={path} />
      <div className="pair">
        <TextSetting
          label={text.dayBegins}
          path={[...path, 'day_begins']}
          placeholder="00:00"
          applies={followsClock}
        />
        <NumberSetting
          label={text.midnight}
          path={[...path, 'midnight_minutes']}
          placeholder="10"
          applies={followsClock}
        />
      </div>
      {followsClock && <p className="muted">{text.dayBeginsHint}</p>}
      <ChoiceSetting
        label={text.shortMonth}
        path={[...path, 'short_month']}
        fallback="last_day"
        options={Object.entries(text.shortMonths)}
        applies={mayMeetShortMonth}
      />
    </>
  )
}
