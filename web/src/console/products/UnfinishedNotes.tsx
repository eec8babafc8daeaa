import { FormDialog } from '../ui/FormDialog.tsx'
import { ErrorText, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { forget, type History } from './editor/edits.ts'
import { discardProduct, sendEdits, type Owner } from './editor/unfinished.ts'
import { texts } from './i18n/index.ts'

/** Says why the node lacks the latest edit of an unfinished product, and lets the person settle a conflict. */
export function NotKept({ owner, failure }: { owner: Owner } & Pick<History, 'failure'>) {
  const text = useTexts(texts).unfinished
  if (!failure?.isConflict) return <ErrorText error={failure && text.notKept(failure.message)} />
  return (
    <Note tone="warning">
      <p>{text.conflict}</p>
      <div className="button-row">
        <Button onClick={() => forget(owner.key)}>{text.takeTheirs}</Button>
        <Button onClick={() => void sendEdits(owner, true)}>{text.keepMine}</Button>
      </div>
    </Note>
  )
}

interface DiscardProps {
  owner: Owner
  onDiscarded(): void
  onClose(): void
}

export function DiscardDialog({ owner, onDiscarded, onClose }: DiscardProps) {
  const text = useTexts(texts).unfinished
  return (
    <FormDialog
      title={text.discardTitle(owner.name)}
      submit={text.discard}
      onSubmit={() => discardProduct(owner).then(onDiscarded)}
      onClose={onClose}
    >
      <p>{text.discardHint}</p>
    </FormDialog>
  )
}
