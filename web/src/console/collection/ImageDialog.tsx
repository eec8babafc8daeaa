import { useMemo, useState } from 'react'
import { longCall } from '../../api/routes.ts'
import { useApp } from '../../app/context.ts'
import { CauseText } from '../../details/Reasons.tsx'
import { Dialog } from '../../ui/Dialog.tsx'
import { useRequest } from '../../ui/hooks.ts'
import type { Box } from '../../wire.gen.ts'
import { maxViewWidth, Reason, TryResult } from '../products/try/TryResult.tsx'
import { useAnswer } from '../products/try/useAnswer.ts'
import { FormDialog } from '../ui/FormDialog.tsx'
import { Checkbox, ErrorText, Note } from '../ui/layout.tsx'
import { Button, Stamp } from '../versions/parts.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { texts } from './i18n/index.ts'
import { itemURL, useShownSet } from './context.ts'
import { EntryStatus } from './ImageGrid.tsx'
import { filters, hasImage, nameOf, scoreOf, type ActionName, type Entry } from './images.ts'
import { ItemActions } from './ItemActions.tsx'
import { updateItems } from './items.ts'

/** The images that the dialog steps through. The list stays, even if a change moves an image to another grid. */
export interface Tour {
  ids: string[]
  at: number
  marks?: boolean
}

/** An image that is only skipped is not judged. Milliseconds. */
const judgingDelay = 250

function Picture({ entry, marks }: { entry: Entry; marks?: boolean }) {
  const text = useTexts(texts)
  const { name, isCollection, draft, user, reload } = useShownSet()
  const { item, source } = entry
  const request = useRequest()
  const [heatmap, setHeatmap] = useState(true)
  // A second box may be drawn before the list shows the first.
  const stored = JSON.stringify(item.boxes)
  const [saved, setSaved] = useState<{ over: string; boxes: Box[] }>()
  if (saved && saved.over !== stored) setSaved(undefined)
  const boxes = saved?.boxes ?? item.boxes
  const [toRemove, setToRemove] = useState<number>()
  const saveBoxes = async (all: Box[], reason = '') => {
    const change = { setBoxes: true, boxes: all, by: user.by, reason }
    await updateItems(name, [item], change).finally(reload)
    setSaved({ over: stored, boxes: all })
  }
  const addBox = ({ x1, y1, x2, y2 }: Box) => {
    const box = { x1: Math.floor(x1), y1: Math.floor(y1), x2: Math.ceil(x2), y2: Math.ceil(y2) }
    request.run(() => saveBoxes([...boxes, box]))
  }
  const judge = (signal: AbortSignal) =>
    longCall('GET /v1/collections/{recipe}/images/{id}/judgement', {
      path: { recipe: name, id: item.id },
      query: { draft },
      signal,
    })
  const judges = isCollection && user.canChange && !marks
  const answer = useAnswer(
    useMemo(() => (judges ? judge : undefined), [judges, draft]),
    judgingDelay,
  )
  return (
    <TryResult
      image={itemURL(name, item, maxViewWidth)}
      size={item.image?.width ? item.image : undefined}
      response={answer.value}
      {...{ boxes, heatmap }}
      onBoxDrawn={marks && filters.bad(item) && !request.busy ? addBox : undefined}
    >
      {marks && <p>{text.markHint}</p>}
      {marks &&
        boxes.map((_, i) => (
          <Button key={i} disabled={request.busy} onClick={() => setToRemove(i)}>
            {text.removeBox(i + 1)}
          </Button>
        ))}
      {toRemove !== undefined && (
        <FormDialog
          title={text.removeBox(toRemove + 1)}
          submit={text.actions.remove}
          withReason
          onSubmit={(reason) => saveBoxes(boxes.toSpliced(toRemove, 1), reason)}
          onClose={() => setToRemove(undefined)}
        >
          <p>{text.weakensGate}</p>
        </FormDialog>
      )}
      {scoreOf(entry) && <b>{text.score(scoreOf(entry))}</b>}
      {source === 'SCORE_SOURCE_HELD_OUT' && <p>{text.heldOutHint}</p>}
      {source === 'SCORE_SOURCE_LEARNED' && <p>{text.learnedHint}</p>}
      {answer.pending && <progress aria-label={text.judging} />}
      <ErrorText error={request.error || answer.error} />
      {answer.value?.judgement.heatmap && (
        <Checkbox label={text.heatmap} checked={heatmap} onChange={() => setHeatmap(!heatmap)} />
      )}
    </TryResult>
  )
}

/** One whole image, with its heatmap or its measured values. */
export function ImageDialog({ tour, onTour }: { tour: Tour; onTour(tour?: Tour): void }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const { entries, user, canTeach } = useShownSet()
  const { ids, at, marks } = tour
  const entry = entries.find(({ item }) => item.id === ids[at])!
  const { item } = entry
  const problem = entry.problem || item.missing
  // The parts that did not pass are confirmed one by one, so each of them takes only one press.
  const onDone = (action: ActionName) => {
    if (entry.notPassed && action === 'good' && at + 1 < ids.length) onTour({ ...tour, at: at + 1 })
  }
  const teachesGood = entry.notPassed && canTeach && item.use !== 'IMAGE_USE_TESTING'
  return (
    <Dialog title={nameOf(item)} className="collection-dialog" persistent onClose={() => onTour()}>
      <div className="button-row">
        <EntryStatus entry={entry} />
        <span className="grow">
          {[item.class, item.view, item.lot].filter(Boolean).join(' · ')}
        </span>
        <Stamp by={item.by} at={item.at} />
        <span role="status">{text.position(at + 1, ids.length)}</span>
        <Button disabled={at === 0} onClick={() => onTour({ ...tour, at: at - 1 })}>
          {text.previous}
        </Button>
        <Button disabled={at + 1 === ids.length} onClick={() => onTour({ ...tour, at: at + 1 })}>
          {text.next}
        </Button>
        <Button onClick={() => onTour()}>{t.close}</Button>
      </div>
      {problem && (
        <Note tone="warning">
          {entry.cause ? (
            <CauseText cause={{ ...entry.cause, text: problem }} withoutLink />
          ) : (
            <Reason>{problem}</Reason>
          )}
        </Note>
      )}
      {hasImage(item) && <Picture key={item.id} entry={entry} marks={marks} />}
      {user.canChange && (
        <div className="button-row">
          {filters.bad(item) && (
            <Checkbox
              label={text.mark}
              checked={!!marks}
              onChange={() => onTour({ ...tour, marks: !marks })}
            />
          )}
          <span className="grow" />
          <ItemActions key={item.id} items={[item]} {...{ teachesGood, onDone }} />
        </div>
      )}
    </Dialog>
  )
}
