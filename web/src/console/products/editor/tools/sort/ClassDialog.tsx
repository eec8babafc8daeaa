import { useEffect, useRef, useState } from 'react'
import { useApp } from '../../../../../app/context.ts'
import { Dialog } from '../../../../../ui/Dialog.tsx'
import { useRequest } from '../../../../../ui/hooks.ts'
import { isDue } from '../../../../collection/additions.ts'
import { ImageNotes } from '../../../../collection/ImageNotes.tsx'
import { useReasonPrompt } from '../../../../collection/useReasonPrompt.tsx'
import { beforeRelease } from '../../../../teach/api.ts'
import { texts as teachTexts } from '../../../../teach/i18n/index.ts'
import { ErrorText, Note } from '../../../../ui/layout.tsx'
import { UploadSteps } from '../../../../ui/Steps.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import { nameOf } from '../../../try/Filmstrip.tsx'
import { dropTarget, ImageChooser } from '../../../try/ImageChooser.tsx'
import { Reason } from '../../../try/TryResult.tsx'
import { useEditing } from '../../context.ts'
import { advisedExamples, maxClasses, mayPass, minExamples, placeOf, withKeys } from './classes.ts'
import { ClassList } from './ClassList.tsx'
import { ClassResult, otherNotes } from './ClassResult.tsx'
import { CropGrid, keyOf } from './CropGrid.tsx'
import { texts } from './i18n/index.ts'
import { useClassTeaching } from './useClassTeaching.ts'
import { useExamples, type Example, type Examples } from './useExamples.ts'

interface Filter {
  id: string
  title: string
  shows(example: Example): boolean
}

/** Says what keeps the examples from being taught, or else what would make the classifier better. */
function assess({ all, classes, countOf }: Examples, text: typeof texts.en) {
  const below = (n: number) => classes.flatMap((it) => (countOf(it) < n ? it.name : [])).join(', ')
  if (classes.length < 2) return { obstacle: text.needsClasses }
  if (!all.every(({ region }) => classes.some((it) => mayPass(region, it)))) {
    return { obstacle: text.nonePasses, blocksLabels: true }
  }
  if (below(minExamples)) return { obstacle: text.tooFew(minExamples, below(minExamples)) }
  return { advice: below(advisedExamples) && text.few(advisedExamples, below(advisedExamples)) }
}

/** Says what the sheet does not show of the images. */
function ObjectNotes({ examples: { objects, all } }: { examples: Examples }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const searched = useEditing().collection.images.filter(objects.of)
  const atBorder = searched.reduce((sum, it) => sum + objects.of(it)!.atBorder, 0)
  const shown = new Set(all.map(({ image }) => image))
  const empty = searched.filter((it) => !shown.has(it))
  return (
    <>
      {atBorder > 0 && <p className="muted">{text.atBorder(atBorder)}</p>}
      {empty.length > 0 && (
        <Note tone="warning">{text.noObjects(empty.map(nameOf).join(', '))}</Note>
      )}
      <ErrorText error={objects.error} />
      {objects.error && (
        <button className="button-secondary" onClick={objects.retry}>
          {t.tryAgain}
        </button>
      )}
    </>
  )
}

/** Gives the regions of the collection's images their classes, and teaches the classifier from them. */
export function ClassDialog({ tool, onClose }: { tool: string; onClose(): void }) {
  const { t } = useApp()
  const text = useTexts(texts)
  const teachText = useTexts(teachTexts)
  const { name, edit, collection } = useEditing()
  const examples = useExamples(tool)
  const teaching = useClassTeaching(tool, examples)
  const request = useRequest()
  const prompt = useReasonPrompt(text.reason)
  const [warning, setWarning] = useState('')
  const [cell, setCell] = useState<Filter>()
  const [filterID, setFilterID] = useState('')
  const [current, setCurrent] = useState('')
  const top = useRef<HTMLDivElement>(null)
  const { outcome, isCurrent } = teaching
  useEffect(() => void top.current!.closest('dialog')!.scrollTo(0, 0), [outcome])
  // Esc would leave the new labels neither saved nor discarded, so the engineer must press one of the buttons.
  useEffect(() => {
    const dialog = top.current!.closest('dialog')!
    const keepOpen = (event: Event) => examples.hasUnsent && event.preventDefault()
    dialog.addEventListener('cancel', keepOpen)
    return () => dialog.removeEventListener('cancel', keepOpen)
  }, [examples.hasUnsent])

  const fromOperators: Filter = {
    id: 'proposed',
    title: text.fromOperators,
    shows: ({ proposed }) => Boolean(proposed),
  }
  const proposals = examples.all.filter(fromOperators.shows)
  const hasProposals = proposals.length > 0
  const showProposals = () => {
    setFilterID(fromOperators.id)
    setCurrent(keyOf(proposals[0]))
  }
  const filters: Filter[] = [
    { id: '', title: text.all, shows: () => true },
    ...(hasProposals ? [fromOperators] : []),
    { id: 'none', title: text.noClass, shows: ({ label }) => !label },
    ...examples.classes.map(({ name: title, number }) => ({
      id: String(number),
      title,
      shows: ({ label }: Example) => label?.number === number,
    })),
    ...(cell ? [cell] : []),
  ]
  const filter = filters.find(({ id }) => id === filterID) ?? filters[0]
  const shown = examples.all.filter(filter.shows)
  const at = shown.findIndex((it) => keyOf(it) === current)
  const classes = withKeys(examples.classes)
  const give = (number: number) => {
    if (at < 0) return
    examples.give(shown[at].image, placeOf(shown[at].region), number)
    setCurrent(keyOf(shown[at + 1] ?? shown[at]))
  }

  const isBusy = teaching.request.busy || request.busy
  const isReady = Boolean(examples.numbering.value) && collection.isLoaded
  const addRecorded = () =>
    request.run(async () => {
      setWarning((await examples.addRecorded()) > 0 ? '' : text.noRecorded)
      setFilterID('none')
    })
  const saveAnd = (next: () => void) =>
    request.run(() =>
      prompt.attempt(async (reason) => {
        // A label protects no release before the first one, so the engineer need not explain a correction.
        const leftOut = await examples.save(edit.base > 0 ? reason : beforeRelease)
        setWarning(leftOut.length > 0 ? text.judgedBad(leftOut.join(', ')) : '')
        if (leftOut.length === 0) next()
      }),
    )
  const cancel = () => {
    examples.discard()
    onClose()
  }

  const { obstacle, advice, blocksLabels } = assess(examples, text)
  const mustWait = isBusy || collection.arriving > 0 || examples.objects.pending
  const canSave =
    !examples.hasUnsent || (!blocksLabels && examples.classes.length > 1 && !examples.objects.error)
  return (
    <Dialog title={text.title(tool || name)} className="sort-dialog" persistent onClose={onClose}>
      <div ref={top} className="sort-content" inert={isBusy} {...dropTarget(collection.add)}>
        {outcome && (
          <ClassResult
            taught={outcome.taught}
            onOpen={(taught, title) => {
              const shows = (it: Example) => taught.some((one) => teaching.matches(it, one))
              setCell({ id: 'cell', title, shows })
              setFilterID('cell')
              setCurrent(examples.all.filter(shows).map(keyOf)[0])
            }}
          />
        )}
        {otherNotes(outcome?.taught.notes ?? []).map((note) => (
          <Note key={note} tone="warning">
            <Reason>{note}</Reason>
          </Note>
        ))}
        {!!outcome?.budget && <Note tone="warning">{teachText.budgetRaised(outcome.budget)}</Note>}
        {isReady && (
          <ImageChooser
            name={text.images}
            prompt={examples.sortsObjects ? text.dropObjects : text.drop}
            recipe={name}
            onChosen={collection.add}
          />
        )}
        {examples.hasTooManyFolders && <Note tone="warning">{text.tooMany(maxClasses)}</Note>}
        {examples.sortsObjects && <ObjectNotes examples={examples} />}
        {isReady && hasProposals && (
          <Note tone="neutral">
            <p>{text.toConfirm(proposals.length)}</p>
            <button className="button-secondary" onClick={showProposals}>
              {text.showProposals}
            </button>
          </Note>
        )}
        {examples.contradicted.length > 0 && (
          <Note tone="warning">{text.contradicted(examples.contradicted.join(', '))}</Note>
        )}
        {!isBusy && examples.overtaken.length > 0 && (
          <Note tone="warning">{text.overtaken(examples.overtaken.map(nameOf).join(', '))}</Note>
        )}
        <ImageNotes product={name} sends={isDue} />
        {isReady && (
          <div className="sort-columns">
            <ClassList {...{ tool, examples, classes }} onGive={at < 0 ? undefined : give} />
            <div>
              <div className="button-row">
                <div className="field">
                  <select
                    aria-label={text.show}
                    value={filter.id}
                    onChange={({ target }) => setFilterID(target.value)}
                  >
                    {filters.map(({ id, title, shows }) => (
                      <option key={id} value={id}>
                        {`${title} · ${examples.all.filter(shows).length}`}
                      </option>
                    ))}
                  </select>
                </div>
                <p className="muted grow">{text.keys}</p>
                {edit.base > 0 && (
                  <button className="button-secondary" onClick={addRecorded}>
                    {text.addRecorded}
                  </button>
                )}
              </div>
              <CropGrid
                {...{ shown, at, classes }}
                namesRegions={new Set(examples.all.map((it) => it.region.name)).size > 1}
                onMove={(to) => setCurrent(keyOf(to))}
                onGive={give}
              />
            </div>
          </div>
        )}
      </div>
      <div className="sort-foot">
        <ErrorText error={request.error || teaching.error || examples.numbering.error || warning} />
        {teaching.request.busy ? (
          <UploadSteps
            uploaded={teaching.request.uploaded}
            steps={[text.teaching]}
            share={teaching.share}
            onCancel={teaching.stop}
          />
        ) : (
          <div className="button-row end">
            <p className="grow" role="status">
              {mustWait || !isReady ? t.loading : (obstacle ?? advice)}
            </p>
            {examples.hasUnsent && (
              <button className="button-secondary" onClick={cancel}>
                {text.discard}
              </button>
            )}
            <button
              className={isCurrent ? 'button-primary' : 'button-secondary'}
              disabled={mustWait || !canSave}
              onClick={() => saveAnd(onClose)}
            >
              {teachText.done}
            </button>
            <button
              className={isCurrent ? 'button-secondary' : 'button-primary'}
              disabled={mustWait || Boolean(obstacle)}
              onClick={() => saveAnd(teaching.teach)}
            >
              {outcome ? teachText.teachAgain : teachText.teach}
            </button>
          </div>
        )}
      </div>
      {prompt.dialog}
    </Dialog>
  )
}
