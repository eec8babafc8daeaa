import { useApp } from '../app/context.ts'
import { parseVerdict, readCode, regionResults, type ReviewItem } from '../state/item.ts'
import { VerdictBadge } from '../ui/badges.tsx'

/** What each tool found in its regions, with the codes that were read. */
export function RegionList({ item }: { item: ReviewItem }) {
  const { t } = useApp()
  const regions = regionResults(item.result)
  if (regions.length === 0) return null
  return (
    <section>
      <h2>{t.checkedRegions}</h2>
      <ul className="region-list">
        {regions.map(({ name, tool, verdict }) => (
          <li key={name} title={`${t.tool}: ${tool}`}>
            <span>{name}</span>
            <bdi className="muted">{readCode(item.result, name)}</bdi>
            <VerdictBadge verdict={parseVerdict(verdict)} />
          </li>
        ))}
      </ul>
    </section>
  )
}
