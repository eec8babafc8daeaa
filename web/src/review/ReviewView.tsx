import { memo, useEffect, useLayoutEffect, useState } from 'react'
import { useStation } from '../app/context.ts'
import { Help, MissedDialog, NoteDialog } from '../ui/Dialog.tsx'
import { Empty } from './EmptyState.tsx'
import { Finder } from './FilterBar.tsx'
import { Footer } from './DecisionBar.tsx'
import { Grid } from '../grid/PartGrid.tsx'
import { isGuarded, type Command } from '../keyboard/commands.ts'
import { pictureOf, viewURL } from '../api/client.ts'
import { Queue } from './QueueList.tsx'
import { nextOpen } from '../state/queue.ts'
import { go } from '../app/route.ts'
import { Stage, type Layers } from '../viewer/ImageViewer.tsx'
import { Strip } from './DefectStrip.tsx'
import { Tools } from '../viewer/ViewerToolbar.tsx'
import { useKeys } from '../keyboard/useKeyboard.ts'
import { useLook } from '../viewer/useViewport.ts'
import { useReference } from '../viewer/useReference.ts'
import { Why } from '../details/DetailsPanel.tsx'
import type { Box } from '../wire.ts'

// These do not follow the view, which changes with each frame while an image is moved.
const StillQueue = memo(Queue),
  StillStrip = memo(Strip),
  StillWhy = memo(Why)

const asTaken: Layers = {
  boxes: true,
  heatmap: false,
  difference: false,
  reference: false,
  light: { brightness: 1, contrast: 1, invert: false, heat: 0.55 },
}

/** A list of results, one at a time or as a grid. Keys decide only while it is mounted. */
export function Review() {
  const { station, s, mayDecide } = useStation(),
    current = s.scope.grid ? undefined : s.current
  const [dialog, setDialog] = useState<'' | 'help' | 'note' | 'light'>('')
  const [layers, setLayers] = useState(asTaken)
  const [drawing, setDrawing] = useState(false) // the box of a missed defect
  const [missed, setMissed] = useState<{ on: string; box: Box }>()
  const look = useLook(current, s.call),
    reference = useReference(current)
  useAttendance(mayDecide && !s.scope.grid)
  usePrefetch()

  const hasHeatmap = !!current?.result.judgements.some((j) => j.heatmap),
    hasReference = !!reference?.source
  const obey = (c: Command, at = performance.now()) => {
    const turn = (layer: 'boxes' | 'heatmap' | 'difference') =>
      setLayers((l) => ({ ...l, [layer]: !l[layer] }))
    if (s.scope.grid && c.do !== 'undo' && c.do !== 'help') return
    if (!mayDecide && isGuarded(c) && c.do !== 'help') return station.tell('readOnly')
    switch (c.do) {
      case 'undo':
        return void station.undo(at)
      case 'escape':
        if (s.current?.result.image?.state !== 'IMAGE_STATE_KEPT') return station.tell('noPicture')
        station.tell(drawing ? undefined : 'draw')
        return setDrawing(!drawing)
      case 'note':
      case 'help':
        return setDialog(c.do)
      case 'light':
        return setDialog((d) => (d === 'light' ? '' : 'light'))
      case 'call':
        return station.chooseCall(c.number - 1)
      case 'step':
        return station.step(c.by)
      case 'board':
        return station.board(c.by)
      case 'zoom':
        return look.zoom(c.by > 0 ? 1.4 : 1 / 1.4)
      case 'whole':
        return look.whole()
      case 'pixels':
        return look.pixels()
      case 'reference':
        return hasReference
          ? setLayers((l) => ({ ...l, reference: true }))
          : station.tell('noReference')
      case 'difference':
        return hasReference ? turn(c.do) : station.tell('noReference')
      case 'heatmap':
        return hasHeatmap ? turn(c.do) : station.tell('noHeatmap')
      case 'boxes':
        return turn(c.do)
      default:
        return station.say(c.do, at)
    }
  }
  const release = () => setLayers((l) => (l.reference ? { ...l, reference: false } : l))
  const scan = (serial: string) =>
    void station.open(serial).then((found) => {
      if (found) go('results', { serial })
    })
  useKeys(station, {
    obey,
    release,
    scan,
    cancel() {
      setDrawing(false)
      station.tell(undefined)
    },
  })
  useEffect(() => setDrawing(false), [current?.id])

  return (
    <>
      <main className={s.scope.grid ? 'desk' : 'desk single'}>
        <Finder onSerial={scan} />
        {s.scope.grid ? <Grid key={JSON.stringify(s.scope)} /> : <StillQueue />}
        {current ? (
          <>
            <div className="middle">
              <Tools
                look={look}
                layers={layers}
                setLayers={setLayers}
                obey={obey}
                release={release}
                light={dialog === 'light'}
                hasHeatmap={hasHeatmap}
                hasReference={!!reference}
              />
              <Stage
                board={current}
                reference={reference}
                call={s.call}
                look={look}
                layers={layers}
                drawing={drawing}
                onDrawn={(box) => {
                  setDrawing(false)
                  station.tell(undefined)
                  setMissed({ on: current.id, box })
                }}
              />
              <StillStrip board={current} call={s.call} />
            </div>
            <StillWhy board={current} call={s.call} />
          </>
        ) : (
          !s.scope.grid && <Empty />
        )}
      </main>
      {!s.scope.grid && <Footer obey={obey} />}
      {dialog === 'help' && <Help onClose={() => setDialog('')} />}
      {dialog === 'note' && <NoteDialog onClose={() => setDialog('')} />}
      {missed && current?.id === missed.on && (
        <MissedDialog board={current} box={missed.box} onClose={() => setMissed(undefined)} />
      )}
    </>
  )
}

/** A hidden tab, a locked screen and another view keep no part from the others. */
function useAttendance(deciding: boolean): void {
  const { station } = useStation()
  useLayoutEffect(() => {
    // the claim is asked for before the keys look ready
    const changed = () => station.attend(deciding && !document.hidden)
    changed()
    addEventListener('visibilitychange', changed)
    return () => {
      removeEventListener('visibilitychange', changed)
      station.attend(false)
    }
  }, [deciding])
  useEffect(() => () => station.shown(station.snapshot().scene, 'loading', performance.now()), []) // it must be seen anew
}

/** Fetches the next two images while this one is looked at. Of a large one the node has then at least begun. */
function usePrefetch(): void {
  const { station, s } = useStation()
  const after = (id: string) =>
    nextOpen(s.queue, id, (b) => b.id !== s.current?.id && station.waits(b) && !s.others.has(b.id))
  const next = s.current && after(s.current.id),
    second = next && after(next.id)
  useEffect(() => {
    for (const b of [next, second])
      if (b?.result.image?.state === 'IMAGE_STATE_KEPT')
        new Image().src = pictureOf(b.result).tiles ? viewURL(b.id, 512) : pictureOf(b.result).url
  }, [next?.id, second?.id])
}
