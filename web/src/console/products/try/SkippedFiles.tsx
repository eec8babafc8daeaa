import { useTexts } from '../../ui/useTexts.ts'
import type { Skipped, SkipReason } from './files.ts'
import { texts } from './i18n/index.ts'

const namesShown = 3

/** Says how many files were left out for each reason, and names the first few. */
export function SkippedFiles({ skipped }: { skipped: Skipped }) {
  const text = useTexts(texts)
  return Object.entries(skipped).map(([reason, paths]) => (
    <p key={reason} className="skipped-files">
      {text.leftOut[reason as SkipReason](paths.length)}{' '}
      <span className="muted">
        {paths.slice(0, namesShown).join(', ')}
        {paths.length > namesShown && ', …'}
      </span>
    </p>
  ))
}
