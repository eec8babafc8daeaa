import { useApp } from '../app/context.ts'
import { regionLabel } from '../i18n/index.ts'
import { parseVerdict, regionResults, type ReviewItem } from '../state/item.ts'
import { VerdictBadge } from '../ui/badges.tsx'
import { formatValues } from './values.ts'

/** What each tool found in its regions, with the values. */
export function RegionList({ item }: { item: ReviewItem }) {
  const { t } = useApp()
  const regions = regionResults(item.result)
  if (regions.length === 0) return null
  return (
    <section>
      <h2>{t.checkedRegions}</h2>
      <ul className="region-list">
        {regions.map(({ name, tool, verdict, values }) => (
          <li key={name} title={`${t.tool}: ${tool}`}>
            <span>{regionLabel(t, name)}</span>
            <bdi className="muted">{formatValues(values, t)}</bdi>
            <VerdictBadge verdict={parseVerdict(verdict)} />
          </li>
        ))}
      </ul>
    </section>
  )
}
