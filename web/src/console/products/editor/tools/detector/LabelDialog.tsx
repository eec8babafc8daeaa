import { Trash2, Undo2, ZoomIn, ZoomOut } from 'lucide-react'
import { useEffect, useRef, useState } from 'react'
import { useApp } from '../../../../../app/context.ts'
import { Dialog, findOpenDialog } from '../../../../../ui/Dialog.tsx'
import { Fold } from '../../../../../ui/Fold.tsx'
import { useRequest } from '../../../../../ui/hooks.ts'
import type { Size } from '../../../../../viewer/geometry.ts'
import { isDue } from '../../../../collection/additions.ts'
import { ImageNotes } from '../../../../collection/ImageNotes.tsx'
import { useReasonPrompt } from '../../../../collection/useReasonPrompt.tsx'
import { beforeRelease } from '../../../../teach/api.ts'
import { texts as teachTexts } from '../../../../teach/i18n/index.ts'
import { ErrorText, Note } from '../../../../ui/layout.tsx'
import { once } from '../../../../ui/once.ts'
import { UploadSteps } from '../../../../ui/Steps.tsx'
import { useTexts } from '../../../../ui/useTexts.ts'
import type { StripImage, TestImage } from '../../../try/api.ts'
import { nameOf } from '../../../try/Filmstrip.tsx'
import { IconButton } from '../../../try/IconButton.tsx'
import { dropTarget, ImageChooser } from '../../../try/ImageChooser.tsx'
import { Reason } from '../../../try/TryResult.tsx'
import { useEditing } from '../../context.ts'
import { freeName, modelOf } from '../../recipe.ts'
import { otherNotes } from '../sort/ClassResult.tsx'
import { BoxCanvas } from './BoxCanvas.tsx'
import { classKeys, clickSize, firstClass, haveOneSize, isMarked, maxBoxes } from './boxes.ts'
import { toLabelled, withinImage, type Labelled, type Use } from './boxes.ts'
import { useClassNames } from './classNames.ts'
import { DetectorResult } from './DetectorResult.tsx'
import { texts } from './i18n/index.ts'
import { ImageList } from './ImageList.tsx'
import { PartClasses } from './PartClasses.tsx'
import './style.css'
import { useDetectorTeaching } from './useDetectorTeaching.ts'
import { useLabels, usePicture, useProposals } from './useLabels.ts'

const maxZoom = 8

const sizeText = ({ width, height }: Size) => `${width} × ${height}`

/** The templates that this browser tab has already offered as a first image. */
const offered = new WeakSet<File>()

/** Gives every object of some images a box, and teaches the detector from the images that are confirmed. */
export function LabelDialog(props: { tool: string; use: Use; onClose(): void }) {
  const { tool, use } = props
  const { t } = useApp()
  const text = useTexts(texts)
  const teachText = useTexts(teachTexts)
  const { name, edit, recipe, missing, template, collection } = useEditing()
  const words = use === 'defects' ? text.defects : text.parts
  const labels = useLabels(use)
  const names = useClassNames(tool)
  const teaching = useDetectorTeaching(tool, labels, names.renamed)
  const request = useRequest()
  const prompt = useReasonPrompt()
  const [chosen, setChosen] = useState<StripImage>()
  const [selected, setSelected] = useState(-1)
  const [zoom, setZoom] = useState(1)
  const [chosenClass, setChosenClass] = useState('')
  const top = useRef<HTMLDivElement>(null)

  const { images } = labels
  const open = images.filter((it) => !labels.isConfirmed(it))
  const image = images.find((it) => it === chosen) ?? open.at(0) ?? images.at(0)
  const show = (next?: StripImage) => {
    setChosen(next)
    setSelected(-1)
  }
  // A person who has given only the template begins with that image.
  useEffect(() => {
    const first = template.cutFrom ? undefined : template.image
    if (!collection.isLoaded || images.length > 0 || !first || offered.has(first.file)) return
    offered.add(first.file)
    void collection.add([{ file: first.file }])
  }, [collection.isLoaded])

  const { picture, expected, error: pictureError } = usePicture(image)
  const marked = image && labels.boxesOf(image)
  const isTaught = !missing.includes(modelOf(recipe, tool))
  const proposed = useProposals(tool, use, isTaught && !marked ? image : undefined)
  const proposals = proposed.proposals?.map((it) => ({ ...it, class: names.nameOf(it.class) }))
  const boxes = marked ?? proposals ?? []
  const known = images.flatMap((it) => (it === image ? [] : (labels.boxesOf(it) ?? [])))
  const all = [...known, ...boxes]
  const named = [...new Set([...names.order, ...all.map((it) => it.class).sort()])]
  const classes = named.length > 0 ? named : [firstClass(use)]
  // The keys must stay with their classes, also if a class loses its last box, or if another one turns up.
  useEffect(() => {
    if (!request.busy && named.length > names.order.length) names.setOrder(named)
  })
  const nextClass = classes.includes(chosenClass) ? chosenClass : classes[0]

  const change = (to: Labelled[]) => {
    setChosen(image)
    labels.edit(image!, boxes, withinImage(to, picture!.size))
  }
  const giveClass = (to: string) => {
    setChosenClass(to)
    if (boxes[selected]) change(boxes.with(selected, { ...boxes[selected], class: to }))
  }
  const remove = () => {
    if (boxes[selected]) change(boxes.toSpliced(selected, 1))
    setSelected(-1)
  }
  const save = (work: (reason: string) => Promise<unknown>) =>
    request.run(() =>
      // A label protects no release before the first one, so the engineer need not explain a correction.
      prompt.attempt((reason) => work(edit.base > 0 ? reason : beforeRelease)),
    )
  const undo = () => {
    setSelected(-1)
    if (labels.canUndo(image!)) labels.undo(image!)
    else if (labels.canWithdraw(image!)) {
      setChosen(image)
      save((reason) => labels.withdraw(image!, reason))
    }
  }
  const confirm = () =>
    save(async (reason) => {
      setChosen(image) // The image must stay in sight if somebody else turns out to have confirmed it.
      if (!(await labels.confirm(image!, boxes, reason))) throw new Error(text.judgedBad)
      const later = images.slice(images.indexOf(image!) + 1)
      show([...later, ...images].find((it) => it !== image && open.includes(it)) ?? image)
    })
  const rename = (from: string, to: string) =>
    save(async (reason) => {
      names.rename(classes, from, to)
      if (from === nextClass) setChosenClass(to)
      for (const it of images) {
        const before = (it === image ? boxes : labels.boxesOf(it)) ?? []
        if (!before.some((box) => box.class === from)) continue
        const renamed = before.map((box) => (box.class === from ? { ...box, class: to } : box))
        if (labels.isConfirmed(it)) await labels.confirm(it, renamed, reason)
        else labels.edit(it, before, renamed)
      }
    })
  const addClass = () => {
    const added = freeName(firstClass(use), classes)
    giveClass(added)
    names.setOrder([...classes, added])
  }
  const add = async (added: TestImage[]) => {
    const first = (await collection.add(added)).at(0)
    if (!image || labels.isConfirmed(image)) show(first?.image)
  }

  const onClose = () => {
    labels.dropOvertaken()
    props.onClose()
  }

  const isBusy = teaching.request.busy || request.busy
  const isReady = Boolean(picture) && !expected && !proposed.pending && !isBusy
  useEffect(() => {
    const dialog = top.current!.closest('dialog')!
    const onKey = (event: KeyboardEvent) => {
      const isTyping = event.target instanceof HTMLInputElement
      if (!isReady || isTyping || !dialog.contains(findOpenDialog()) || prompt.dialog) return
      const given = use === 'defects' ? undefined : classes[classKeys.indexOf(event.key)]
      if (event.ctrlKey || event.metaKey) {
        if (event.key !== 'z') return
        if (labels.canUndo(image!)) undo() // A held key must not also take a confirmation back.
      } else if (['Delete', 'Backspace'].includes(event.key)) remove()
      else if (given) giveClass(given)
      else return
      event.preventDefault()
      event.stopPropagation() // The editor behind the dialog has an Undo and a Delete of its own.
    }
    dialog.addEventListener('keydown', onKey)
    return () => dialog.removeEventListener('keydown', onKey)
  })

  const { outcome, isCurrent } = teaching
  const idOf = (it: StripImage) => collection.itemOf(it).id
  const heldOut = (outcome?.taught.detector?.heldOut ?? []).filter(
    ({ item }) => image && item === idOf(image),
  )
  const offers = heldOut
    .flatMap(({ extra }) => extra.map(toLabelled))
    .map((it) => ({ ...it, class: names.nameOf(it.class) }))
    .filter((it) => !isMarked(boxes, it))
    .map((it) => (use === 'defects' ? { ...it, class: nextClass } : it))
  const mistakes = heldOut.flatMap((it) => [...it.missed, ...it.wrongClass].map(toLabelled))
  const showMistakes = (items: string[]) => {
    const own = images.filter((it) => items.includes(idOf(it)))
    show(own[(own.indexOf(image!) + 1) % own.length])
  }
  const isOpen = Boolean(image) && !labels.isConfirmed(image!)
  const isTooMany = boxes.length > maxBoxes(use)
  const canTeach = labels.confirmed.some((it) => labels.boxesOf(it)!.length > 0)
  const instruction = () => {
    if (expected) return text.otherSize(sizeText(picture.size), sizeText(expected))
    if (proposed.pending) return text.proposing
    if (isTooMany) return text.tooMany(maxBoxes(use))
    if (!isOpen) return isTaught || !canTeach ? text.addMore : text.readyToTeach
    if (proposed.proposals) return text.correct
    return all.length === 0 ? words.dragFirst : words.clickOthers
  }
  const edited = labels.edited.filter((it) => it !== image)
  // The list of images already says which of them are not confirmed, and so not taught.
  const notes = otherNotes(outcome?.taught.notes ?? []).filter(
    (note) => !note.includes('was not given this time'),
  )
  return (
    <Dialog title={words.title(tool || name)} className="label-dialog" persistent onClose={onClose}>
      <div ref={top} className="label-columns" inert={teaching.request.busy} {...dropTarget(add)}>
        <div className="label-main">
          <div className="button-row">
            <p className="instruction grow" role="status">
              {image ? instruction() : text.needsImage}
            </p>
            <IconButton
              title={text.undo}
              Icon={Undo2}
              disabled={!image || isBusy || !(labels.canUndo(image) || labels.canWithdraw(image))}
              onClick={undo}
            />
            <IconButton
              title={text.remove}
              Icon={Trash2}
              disabled={!boxes[selected]}
              onClick={remove}
            />
            <IconButton
              title={text.zoomOut}
              Icon={ZoomOut}
              disabled={zoom === 1}
              onClick={() => setZoom(zoom / 2)}
            />
            <IconButton
              title={text.zoomIn}
              Icon={ZoomIn}
              disabled={zoom === maxZoom}
              onClick={() => setZoom(2 * zoom)}
            />
          </div>
          {picture && !proposed.pending ? (
            <BoxCanvas
              {...{ ...picture, zoom, boxes, classes, selected, mistakes, offers }}
              next={{ class: nextClass, size: clickSize(all, nextClass, picture.size) }}
              onSelect={setSelected}
              onChange={expected || request.busy ? () => {} : change}
            />
          ) : (
            <div className="box-stage" />
          )}
        </div>
        <div className="label-side">
          {image && !request.busy && labels.isOvertaken(image) && (
            <Note tone="warning">{text.overtaken}</Note>
          )}
          {outcome && <DetectorResult taught={outcome.taught} onOpen={showMistakes} />}
          {mistakes.length > 0 && <p>{text.mistakesHere(mistakes.length)}</p>}
          {offers.length > 0 && (
            <Note tone="neutral">
              <p>{text.offers(offers.length)}</p>
              <button className="button-secondary" onClick={() => change([...boxes, ...offers])}>
                {text.addOffers}
              </button>
            </Note>
          )}
          {!!outcome?.budget && (
            <Note tone="warning">{teachText.budgetRaised(outcome.budget)}</Note>
          )}
          {notes.map((note) => (
            <Note key={note} tone="warning">
              <Reason>{note}</Reason>
            </Note>
          ))}
          {use !== 'defects' && (
            <PartClasses
              classes={classes}
              current={boxes[selected]?.class ?? nextClass}
              countOf={(it) => boxes.filter((box) => box.class === it).length}
              onChosen={giveClass}
              onRenamed={rename}
              onAdd={addClass}
            />
          )}
          {use !== 'defects' && picture && haveOneSize(all, picture.size) && (
            <p className="muted">{text.oneSize}</p>
          )}
          <ImageList labels={labels} current={image} onShow={show} />
          <ImageChooser name={text.imageInput} recipe={name} onChosen={add} />
          <ImageNotes product={name} sends={isDue} />
          <Fold title={text.help}>
            {text.helpLines.map((line) => (
              <p key={line}>{line}</p>
            ))}
          </Fold>
        </div>
      </div>
      <div className="sort-foot">
        <ErrorText error={request.error || teaching.error || pictureError || proposed.error} />
        {teaching.request.busy ? (
          <UploadSteps
            uploaded={teaching.request.uploaded}
            steps={[text.teaching]}
            share={teaching.share}
            onCancel={teaching.stop}
          />
        ) : (
          <div className="button-row end">
            <button
              className={isOpen && boxes.length > 0 ? 'button-primary' : 'button-secondary'}
              disabled={!isOpen || !isReady || isTooMany || !collection.takesLabels(image!)}
              {...once(confirm)}
            >
              {boxes.length > 0 ? words.confirm(boxes.length) : words.confirmEmpty}
            </button>
            <p className="grow muted">
              {collection.arriving > 0 ? t.loading : text.taughtFrom(labels.confirmed.length)}{' '}
              {edited.length > 0 && text.unconfirmed(edited.map(nameOf).join(', '))}
            </p>
            <button
              className={isCurrent && !isOpen ? 'button-primary' : 'button-secondary'}
              disabled={isBusy}
              onClick={onClose}
            >
              {teachText.done}
            </button>
            <button
              className={isCurrent || isOpen ? 'button-secondary' : 'button-primary'}
              disabled={!canTeach || isBusy || collection.arriving > 0}
              onClick={teaching.teach}
            >
              {isTaught ? teachText.teachAgain : teachText.teach}
            </button>
          </div>
        )}
      </div>
      {prompt.dialog}
    </Dialog>
  )
}
