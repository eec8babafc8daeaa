import { useApp } from '../app/context.ts'
import { regionLabel } from '../i18n/index.ts'
import { parseVerdict, regionResults, type ReviewItem } from '../state/item.ts'
import { VerdictBadge } from '../ui/badges.tsx'
import { ValueBar } from '../ui/ValueBar.tsx'
import type { RegionResult, ToolValue } from '../wire.gen.ts'
import { failingFirst, isMainValue } from './values.ts'

const passes = ({ verdict }: RegionResult) => Number(verdict === 'VERDICT_PASS')

/** What each tool found in its regions. Failing regions and values come first. */
export function RegionList({ item }: { item: ReviewItem }) {
  const { t } = useApp()
  const regions = regionResults(item.result).toSorted((a, b) => passes(a) - passes(b))
  if (regions.length === 0) return null
  return (
    <section>
      <h2>{t.checkedRegions}</h2>
      <ul className="region-list">
        {regions.map(({ name, verdict, values }) => (
          <li key={name}>
            <b>{regionLabel(t, name)}</b>
            <VerdictBadge verdict={parseVerdict(verdict)} />
            <ValueBars values={values} />
          </li>
        ))}
      </ul>
    </section>
  )
}

/** The defect already says that a classifier was unsure. */
const isUnsure = ({ name, text }: ToolValue) => name === 'class' && text === 'unsure'

export const ValueBars = ({ values }: { values: ToolValue[] }) =>
  failingFirst(values.filter((it) => isMainValue(it) && !isUnsure(it))).map((value) => (
    <ValueBar key={value.name} value={value} />
  ))
