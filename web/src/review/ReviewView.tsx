import { memo, useEffect, useLayoutEffect, useState } from 'react'
import { searchSerials } from '../api/client.ts'
import { imageOf, previewURL } from '../api/images.ts'
import { useApp } from '../app/context.ts'
import { navigate } from '../app/route.ts'
import { DetailsPanel } from '../details/DetailsPanel.tsx'
import { PartGrid } from '../grid/PartGrid.tsx'
import { isGuarded, type Command } from '../keyboard/commands.ts'
import { useKeyboard } from '../keyboard/useKeyboard.ts'
import type { ReviewItem } from '../state/item.ts'
import { findNext } from '../state/queue.ts'
import { rulesOf } from '../state/rules.ts'
import { sortChoices, type Keyed } from '../state/sortChoices.ts'
import { stopOf } from '../state/stop.ts'
import { markStopped } from '../ui/stops.tsx'
import { ImageViewer } from '../viewer/ImageViewer.tsx'
import { defaultLayers, isAdjusted } from '../viewer/layers.ts'
import { useReference } from '../viewer/useReference.ts'
import { useViewport } from '../viewer/useViewport.ts'
import { ViewerToolbar } from '../viewer/ViewerToolbar.tsx'
import type { Box, Result, SortClass } from '../wire.gen.ts'
import { ClassBar } from './ClassBar.tsx'
import { DecisionBar } from './DecisionBar.tsx'
import { DefectStrip } from './DefectStrip.tsx'
import { EmptyState } from './EmptyState.tsx'
import { FilterBar } from './FilterBar.tsx'
import { QueueList } from './QueueList.tsx'
import { ReasonDialog } from './ReasonDialog.tsx'
import { ClassDialog, HelpDialog, NoteDialog } from './ReviewDialogs.tsx'
import { maxSerials, SerialDialog } from './SerialDialog.tsx'
import { noneOfThese, SortBar } from './SortBar.tsx'
import { useClassNames } from './useClassNames.ts'
import { useStopRefresh } from './useCurrentStop.ts'

// These do not depend on the viewport, which changes with each frame while an image is dragged.
const MemoQueueList = memo(QueueList)
const MemoDefectStrip = memo(DefectStrip)
const MemoDetailsPanel = memo(DetailsPanel)

const zoomStep = 1.4

/** Whether the search for an item may begin with a character. People type a serial, or its last digits. */
function isFoundBy({ result }: ReviewItem, character: string): boolean {
  const serial = result.frame?.serial.toLowerCase()
  return !!serial && (/\d/.test(character) || serial.startsWith(character.toLowerCase()))
}

/** A list of results, one at a time or as a grid. Keys decide only while it is mounted. */
export function ReviewView() {
  const { store, snapshot, canDecide, operator } = useApp()
  const { scope, defectIndex } = snapshot
  const item = scope.grid ? undefined : snapshot.current
  const defect = item?.defects.at(defectIndex)
  const [wantsMore, setWantsMore] = useState(false)
  const [popup, setPopup] = useState<'help' | 'note' | 'adjustments'>()
  const [layers, setLayers] = useState(defaultLayers)
  const [isDrawing, setIsDrawing] = useState(false)
  const [drawn, setDrawn] = useState<{ itemID: string; box: Box | null }>()
  const viewport = useViewport(item, defectIndex)
  const goodImage = useReference(item)
  // Loose objects lie elsewhere in the template, which would therefore show only the belt at this place.
  const reference = defect?.object && goodImage?.kind === 'reference' ? undefined : goodImage
  const classNames = useClassNames(canDecide ? item : undefined)
  const [similar, setSimilar] = useState<{ text: string; results: Result[] }>()
  useAttendance(canDecide && !scope.grid)
  usePrefetch()
  useStopRefresh()
  useEffect(() => setIsDrawing(false), [item?.id])
  useEffect(() => setSimilar(undefined), [operator]) // the next user may have other lines

  const hasHeatmap = !!item?.result.judgements.some((j) => j.heatmap)
  const toggleLayer = (name: 'boxes' | 'heatmap' | 'difference') =>
    setLayers((old) => ({ ...old, [name]: !old[name] }))
  const setFlicker = (flicker: boolean) =>
    setLayers((old) => (old.flicker === flicker ? old : { ...old, flicker }))

  const stopDrawing = () => {
    setIsDrawing(false)
    store.clearNotice()
  }
  const toggleDrawing = () => {
    if (item?.result.image?.state !== 'IMAGE_STATE_KEPT') return store.showNotice('noImageToDrawOn')
    if (isDrawing) return stopDrawing()
    setIsDrawing(true)
    store.showNotice('drawMissedDefect')
  }

  const decideClass = (name: string, box: Box | null, at = performance.now()) => {
    const code = rulesOf(store.recipeOf(item))[name]?.code ?? ''
    store.decide(box ? 'escape' : 'real', at, { class: name, code, box })
  }
  const choices = sortChoices(store.recipeOf(item, defect), defect)
  /** The node checks that the kind is the one that the class's rule gives. */
  const giveClass = (given: Keyed<SortClass> | undefined, at: number) => {
    if (!given) return store.showNotice('noClassOnKey')
    const named = { class: given.name, classNumber: given.number, code: '', box: null }
    store.decide(given.passes ? 'false_call' : 'real', at, named)
  }
  const classOn = (key: string) => choices?.find((it) => it.key === key)
  const askForClass = (box: Box | null) => {
    classNames.refresh()
    setDrawn(item && { itemID: item.id, box })
  }

  const runCommand = (command: Command, at = performance.now()) => {
    if (scope.grid && command.type !== 'undo' && command.type !== 'help') return
    if (!canDecide && isGuarded(command) && command.type !== 'help') {
      return store.showNotice('readOnly')
    }
    switch (command.type) {
      case 'undo':
        return store.undo(at)
      case 'drawMissed':
        return toggleDrawing()
      case 'nameDefect':
        return defect ? askForClass(null) : store.showNotice('noCalledDefect')
      case 'choosePassingClass':
        return choices && giveClass(classOn(command.key), at)
      case 'noClass':
        return choices && giveClass(noneOfThese, at)
      case 'chooseClass': {
        if (choices) return giveClass(classOn(String(command.number)), at)
        const name = classNames.names.at(command.number - 1)
        return name ? decideClass(name, null, at) : store.showNotice('noClassOnKey')
      }
      case 'note':
      case 'help':
        return setPopup(command.type)
      case 'adjustments':
        return setPopup((open) => (open === 'adjustments' ? undefined : 'adjustments'))
      case 'selectDefect':
        return store.dispatch({ type: 'defectSelected', index: command.number - 1 })
      case 'stepDefect':
        return store.dispatch({ type: 'defectStepped', by: command.by })
      case 'stepItem':
        return store.dispatch({ type: 'itemStepped', by: command.by })
      case 'zoom':
        return viewport.zoomBy(command.by > 0 ? zoomStep : 1 / zoomStep)
      case 'fit':
        return viewport.toggleFit()
      case 'actualSize':
        return viewport.showActualSize()
      case 'flicker':
        return reference?.source ? setFlicker(true) : store.showNotice('noReference')
      case 'difference':
        return reference?.source ? toggleLayer('difference') : store.showNotice('noReference')
      case 'heatmap':
        return hasHeatmap ? toggleLayer('heatmap') : store.showNotice('noHeatmap')
      case 'boxes':
        return toggleLayer('boxes')
      default:
        return store.decide(command.type, at)
    }
  }

  const searchSerial = async (serial: string) => {
    setSimilar(undefined)
    if (await store.openSerial(serial)) navigate('results', { serial })
  }
  // A reader gives the whole serial, and its next Enter must not choose another part. So only typed text gets here.
  const searchTyped = async (text: string) => {
    await searchSerial(text)
    const { scanned, notice } = store.getSnapshot()
    if (scanned !== text || notice !== 'unknownSerial') return
    store.showNotice('searching')
    const results = await searchSerials(text, maxSerials + 1).catch(() => undefined)
    if (store.getSnapshot().scanned !== text) return
    if (!results?.length) return store.showNotice(results ? 'noSimilarSerial' : 'scanFailed')
    store.clearNotice()
    setSimilar({ text, results })
  }
  const endFlicker = () => setFlicker(false)
  useKeyboard({
    onCommand: runCommand,
    onScan: (code, typed) => void (typed ? searchTyped(code) : searchSerial(code)),
    mayBeginSerial: (character) => snapshot.queue.items.some((it) => isFoundBy(it, character)),
    onEscape: stopDrawing,
    onSpaceReleased: endFlicker,
    onKeysIgnored: () => store.showNotice('tooFast'),
  })

  const asksForClass = canDecide && !!defect && !!choices
  // In the queue, a class is the only thing to decide. In the other lists, people come for the details.
  const mayBeBrief = asksForClass && scope.list === 'queue'
  const isBrief = mayBeBrief && !wantsMore
  const showsToolbar = !isBrief || popup === 'adjustments' || isAdjusted(layers.adjustments)
  // In an image that did not pass, green tells the good objects from the bad ones.
  const stopOfGoodImage = item?.verdict === 'PASS' ? stopOf(item.result) : undefined
  const closePopup = () => setPopup(undefined)
  const onBoxDrawn = (box: Box) => {
    stopDrawing()
    askForClass(box)
  }
  return (
    <>
      <main className={scope.grid ? 'review-layout' : 'review-layout single'}>
        <FilterBar onSearch={searchTyped} />
        {scope.grid ? <PartGrid key={JSON.stringify(scope)} /> : <MemoQueueList />}
        {item && (
          <>
            <div className="viewer-column" {...markStopped(stopOfGoodImage)}>
              {showsToolbar && (
                <ViewerToolbar
                  layers={layers}
                  showsAdjustments={popup === 'adjustments'}
                  hasHeatmap={hasHeatmap}
                  hasReference={!!reference}
                  onLayersChange={setLayers}
                  onCommand={runCommand}
                  onFlickerEnd={endFlicker}
                />
              )}
              <ImageViewer
                item={item}
                reference={reference}
                hidesReference={isBrief}
                defectIndex={defectIndex}
                viewport={viewport}
                layers={layers}
                isDrawing={isDrawing}
                onBoxDrawn={onBoxDrawn}
              />
              {!(asksForClass && item.defects.length === 1) && (
                <MemoDefectStrip item={item} defectIndex={defectIndex} />
              )}
              {canDecide && !choices && (
                <ClassBar item={item} names={classNames.names} onCommand={runCommand} />
              )}
            </div>
            <MemoDetailsPanel item={item} defectIndex={defectIndex} isBrief={isBrief} />
          </>
        )}
        {!item && !scope.grid && <EmptyState />}
      </main>
      {!scope.grid && (
        <DecisionBar
          classes={
            item && asksForClass && <SortBar {...{ item, defect, choices }} onGive={giveClass} />
          }
          isBrief={isBrief}
          onToggleBrief={mayBeBrief ? () => setWantsMore(isBrief) : undefined}
          onCommand={runCommand}
        />
      )}
      {popup === 'help' && <HelpDialog onClose={closePopup} />}
      {popup === 'note' && <NoteDialog onClose={closePopup} />}
      {snapshot.notice === 'reasonWithoutImage' && (
        <ReasonDialog key={snapshot.sceneID} onClose={() => store.clearNotice()} />
      )}
      {drawn && item?.id === drawn.itemID && (
        <ClassDialog
          item={item}
          box={drawn.box}
          classNames={classNames}
          onChoose={(name) => decideClass(name, drawn.box)}
          onClose={() => setDrawn(undefined)}
        />
      )}
      {similar && (
        <SerialDialog {...similar} onChoose={searchSerial} onClose={() => setSimilar(undefined)} />
      )}
    </>
  )
}

/** Reports whether somebody is reviewing here. A hidden tab, a locked screen or another view claims no part. */
function useAttendance(isDeciding: boolean): void {
  const { store } = useApp()
  // A layout effect, so that the claim is requested before the keys look ready.
  useLayoutEffect(() => {
    const report = () =>
      store.dispatch({ type: 'attendanceChanged', attended: isDeciding && !document.hidden })
    report()
    addEventListener('visibilitychange', report)
    return () => {
      removeEventListener('visibilitychange', report)
      store.dispatch({ type: 'attendanceChanged', attended: false })
    }
  }, [store, isDeciding])

  // After a visit to another view, the image must be seen again before a key counts.
  useEffect(() => {
    return () => {
      const { sceneID } = store.getSnapshot()
      store.dispatch({
        type: 'imageDisplayed',
        sceneID,
        display: { status: 'loading', since: performance.now() },
      })
    }
  }, [store])
}

/** Fetches the images of the next two items. For a tiled image, that makes the node decode it ahead of time. */
function usePrefetch(): void {
  const { store, snapshot } = useApp()
  const { queue, current, claimedByOthers } = snapshot
  const isUpcoming = (item: ReviewItem) =>
    item.id !== current?.id && store.needsReview(item) && !claimedByOthers.has(item.id)
  const next = current && findNext(queue, current.id, isUpcoming)
  const afterNext = next && findNext(queue, next.id, isUpcoming)
  useEffect(() => {
    for (const item of [next, afterNext]) {
      if (item?.result.image?.state !== 'IMAGE_STATE_KEPT') continue
      const source = imageOf(item.result)
      new Image().src = source.tileURL ? previewURL(item.id, 512) : source.url
    }
  }, [next?.id, afterNext?.id])
}
