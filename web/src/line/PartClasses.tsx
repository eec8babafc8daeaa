// How many parts a classifier has put into each class. The groups mirror stats.ByPartClass.
import { useApp } from '../app/context.ts'
import { builtInLabel } from '../i18n/index.ts'
import type { StatsGroup } from '../wire.gen.ts'
import { formatCount, formatPercent } from './format.ts'
import { PlainTable } from './PlainTable.tsx'

/** One table for each check and view, so that a part with two views does not count twice in a table. */
export function PartClasses({ groups }: { groups: StatsGroup[] }) {
  const { t } = useApp()
  const text = t.partClasses
  const checkOf = ({ recipe, tool, view }: StatsGroup) =>
    [recipe, tool, view].filter(Boolean).join(' · ')
  const checks = [...new Set(groups.map(checkOf))]
  if (checks.length === 0) return null
  const nameOf = (name = '') =>
    name === 'unsure' || name === 'no_class' ? builtInLabel(name, t) : name
  const table = (own: StatsGroup[]) => {
    const total = own.reduce((sum, { sorted }) => sum + sorted!.regions, 0)
    // An image with a crate of bottles has several items, which may be of different classes.
    const hasSeveral = own.some(({ sorted }) => sorted!.regions !== sorted!.images)
    return (
      <PlainTable
        titles={
          hasSeveral
            ? [text.class, text.items, text.share, text.inParts]
            : [text.class, text.parts, text.share]
        }
        rows={own.map(({ class: name, sorted }) => [
          nameOf(name),
          formatCount(sorted!.regions),
          formatPercent(sorted!.regions / total),
          ...(hasSeveral ? [formatCount(sorted!.images)] : []),
        ])}
      />
    )
  }
  return (
    <section className="line-card" aria-label={text.title}>
      <h2>{text.title}</h2>
      {checks.map((check) => (
        <div key={check}>
          {checks.length > 1 && <h3>{check}</h3>}
          {table(groups.filter((it) => checkOf(it) === check))}
        </div>
      ))}
    </section>
  )
}
