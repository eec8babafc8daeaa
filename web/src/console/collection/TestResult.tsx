import { Fold } from '../../ui/Fold.tsx'
import { shortName } from '../../api/enums.ts'
import type { CollectionSummary } from '../../wire.gen.ts'
import { Reason } from '../products/try/TryResult.tsx'
import { SourceTable } from '../thresholds/SourceTable.tsx'
import { Card, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { advisedGoodParts } from './Collect.tsx'
import { useShownSet } from './context.ts'
import { ImageGrid } from './ImageGrid.tsx'
import { mistakenOutcomes } from './images.ts'

export function TestProgress({
  summary: { images, pending, problem },
}: {
  summary: CollectionSummary
}) {
  const text = useTexts(texts).result
  const { user } = useShownSet()
  if (pending === 0) return null
  if (problem) {
    return (
      <Note tone="bad">
        {text.stopped} <Reason>{problem}</Reason>
      </Note>
    )
  }
  if (!user.canChange) return <p className="muted">{text.needsEngineer(pending)}</p>
  return (
    <label className="versions-progress">
      {text.progress(images - pending, images)}
      <progress max={images} value={images - pending} />
    </label>
  )
}

function Advice({ summary }: { summary: CollectionSummary }) {
  const text = useTexts(texts).advice
  const sentences = {
    more_good_parts: text.moreGood(summary.goodTeachingParts, advisedGoodParts),
    more_bad_parts: text.moreBad(summary.independentBadParts),
    smaller_region: text.smallerRegion,
  }
  return (
    summary.advice.length > 0 && (
      <Fold title={text.title}>
        <ul aria-label={text.title}>
          {summary.advice.map((it) => (
            <li key={it}>{sentences[shortName(it, 'ADVICE_')]}</li>
          ))}
        </ul>
      </Fold>
    )
  )
}

/** The mistakes, their counts, and what would help. `baseline` is the active version's result beside that of a draft. */
export function TestResult({
  summary,
  baseline,
}: {
  summary: CollectionSummary
  baseline?: CollectionSummary
}) {
  const text = useTexts(texts).result
  const { fitted, objectsAsParts } = useTexts(texts).mistakes
  const { entries } = useShownSet()
  const mistakes = mistakenOutcomes.flatMap((it) => entries.filter(({ outcome }) => outcome === it))
  const misclassified = entries.filter((it) => it.misclassified?.length)
  if (summary.images === summary.unlabelled) {
    return (
      <Card title={text.title}>
        <p>{text.empty}</p>
      </Card>
    )
  }
  return (
    <Card title={text.title}>
      <div className="collection-result">
        <div>
          {summary.notJudged > 0 && <b>{text.notJudged(summary.notJudged)}</b>}
          {mistakes.length + misclassified.length + summary.pending === 0 && (
            <Note tone="good">{text.noMistake}</Note>
          )}
          <ImageGrid label={text.mistakes} entries={mistakes} pageSize={10} />
          {misclassified.length > 0 && (
            <>
              <b>{text.misclassified}</b>
              <ImageGrid label={text.misclassified} entries={misclassified} pageSize={10} />
            </>
          )}
        </div>
        <div>
          {baseline && <b>{text.comparison}</b>}
          <SourceTable label={text.title} counts={summary.counts} before={baseline?.counts} />
          {summary.mistakes?.ofObjects && <p className="muted">{objectsAsParts}</p>}
          {!!summary.mistakes?.fitted && <p className="muted">{fitted(summary.mistakes.fitted)}</p>}
          <Advice summary={summary} />
        </div>
      </div>
    </Card>
  )
}
