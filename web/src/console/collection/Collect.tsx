// Images from the line: keeping the next parts whole, and confirming them.
import { useState } from 'react'
import { longCall } from '../../api/routes.ts'
import { useRequest } from '../../ui/hooks.ts'
import type { CollectionSummary } from '../../wire.gen.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Card, ErrorText, Field, Note } from '../ui/layout.tsx'
import { Button } from '../versions/parts.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { useShownSet, type ShownSet } from './context.ts'
import { ImageGrid } from './ImageGrid.tsx'
import { actions, hasImage, labelOf, type Entry } from './images.ts'
import { updateItems } from './items.ts'
import { useReasonPrompt } from './useReasonPrompt.tsx'

/** The number of good parts from which the node no longer advises more. */
export const advisedGoodParts = 150

const collect = ({ name, user, reload }: ShownSet, next: number) =>
  longCall('POST /v1/collections/{recipe}/collect', {
    path: { recipe: name },
    body: { next, by: user.by },
  }).then(reload)

export function CollectButton({ summary }: { summary: CollectionSummary }) {
  const text = useTexts(texts).collect
  const set = useShownSet()
  const [count, setCount] = useState<string>()
  const proposed = Math.max(advisedGoodParts - summary.goodTeachingParts, 20)
  return (
    <>
      <Button onClick={() => setCount(`${proposed}`)}>{text.title}</Button>
      {count !== undefined && (
        <FormDialog
          title={text.title}
          submit={text.start(Number(count))}
          onSubmit={() => collect(set, Number(count))}
          onClose={() => setCount(undefined)}
        >
          <p>{text.effect}</p>
          <Field label={text.count} hint={text.countHint}>
            <input
              type="number"
              required
              min={1}
              max={1000}
              value={count}
              onChange={({ target }) => setCount(target.value)}
            />
          </Field>
        </FormDialog>
      )}
    </>
  )
}

const unlabelled = ({ entries }: ShownSet) =>
  entries.filter(({ item }) => labelOf(item) === 'unlabelled').sort((a, b) => b.score! - a.score!)

/** The unlabelled images of parts that the line has stopped. The node lets nobody confirm these in bulk. */
export function NotPassed() {
  const text = useTexts(texts).collect
  const entries = unlabelled(useShownSet()).filter(({ notPassed }) => notPassed)
  if (entries.length === 0) return null
  return (
    <Card title={text.notPassed(entries.length)}>
      <p className="muted">{text.notPassedHint}</p>
      <ImageGrid label={text.notPassedImages} entries={entries} pageSize={48} selectable />
    </Card>
  )
}

/** The other images without a label. One press confirms only those that are on the page. */
export function Collected({ summary }: { summary: CollectionSummary }) {
  const { collect: text, leftOut: describeLeftOut } = useTexts(texts)
  const set = useShownSet()
  const { name, user } = set
  const request = useRequest()
  const prompt = useReasonPrompt()
  const [leftOut, setLeftOut] = useState<string[]>([])
  const entries = unlabelled(set).filter(({ notPassed }) => !notPassed)
  if (entries.length + summary.toCollect === 0) return null

  // While images arrive or get their scores, one that nobody has seen could slip into the grid.
  const isMoving =
    summary.toCollect > 0 ||
    (!summary.problem && entries.some(({ outcome }) => outcome === 'TEST_OUTCOME_PENDING'))
  const send = async (shown: Entry[], reason: string) => {
    setLeftOut([])
    for (const isReserved of [false, true]) {
      const items = shown
        .filter(({ item }) => hasImage(item) && isReserved === (item.use === 'IMAGE_USE_TESTING'))
        .map(({ item }) => item)
      const teaches = !isReserved && set.canTeach
      const body = {
        ...actions.good.change,
        ...(teaches && actions.teaching.change),
        inBulk: true,
        by: user.by,
        reason,
      }
      if (items.length > 0) {
        const done = await updateItems(name, items, body)
        setLeftOut((names) => [...names, ...done.leftOut])
      }
    }
  }
  const confirm = (shown: Entry[]) =>
    request.run(() => prompt.attempt((reason) => send(shown, reason).finally(set.reload)))
  return (
    <Card title={text.toConfirm(entries.length)}>
      {summary.toCollect > 0 && (
        <Note tone="neutral">
          <div className="button-row">
            <p className="grow" role="status">
              {text.waiting(summary.toCollect)}
            </p>
            {user.canChange && (
              <Button onClick={() => request.run(() => collect(set, 0))}>{text.stop}</Button>
            )}
          </div>
        </Note>
      )}
      <p className="muted">{text.confirmHint}</p>
      <ImageGrid label={text.collected} entries={entries} pageSize={48} selectable>
        {(shown) =>
          user.canChange && (
            <>
              <span className="grow" />
              {isMoving && <span className="muted">{text.moving}</span>}
              <Button
                primary
                confirms
                disabled={isMoving || request.busy}
                onClick={() => confirm(shown)}
              >
                {text.confirm(shown.length)}
              </Button>
            </>
          )
        }
      </ImageGrid>
      <ErrorText error={request.error} />
      {leftOut.length > 0 && <Note tone="warning">{describeLeftOut(leftOut.join(', '))}</Note>}
      {prompt.dialog}
    </Card>
  )
}
