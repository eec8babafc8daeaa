import { memo, useEffect, useMemo, useState, useSyncExternalStore } from 'react'
import { Banner } from './Banner.tsx'
import { OverruleDialog, StaleDialog } from './Conflicts.tsx'
import { StationContext, type Shared } from './context.ts'
import { Help, LoginDialog, LogoutDialog, MissedDialog, Nodes, NoteDialog, WhoDialog } from './dialogs.tsx'
import { Footer } from './Footer.tsx'
import type { Command } from './keys.ts'
import { pictureOf, referenceOf, viewURL } from './node.ts'
import { Products } from './products/Products.tsx'
import { Queue } from './Queue.tsx'
import { nextOpen } from './queue.ts'
import { useRoute } from './route.ts'
import { operator, setOperator, useSettings } from './settings.ts'
import { Stage, type Layers } from './Stage.tsx'
import type { Station } from './station.ts'
import { Strip } from './Strip.tsx'
import { label, texts } from './text.ts'
import { Tools } from './Tools.tsx'
import { TopBar } from './TopBar.tsx'
import { useKeys } from './useKeys.ts'
import { useLook } from './useLook.ts'
import { useMe } from './useMe.ts'
import { actions, views, type Action } from './views.ts'
import { Why } from './Why.tsx'
import type { Box } from './wire.ts'

// These do not follow the view, which changes with each frame while a picture is moved.
const StillQueue = memo(Queue), StillStrip = memo(Strip), StillWhy = memo(Why), StillProducts = memo(Products)

const asTaken: Layers = { boxes: true, heatmap: false, difference: false, reference: false, light: { brightness: 1, contrast: 1, invert: false, heat: 0.55 } }

export function App({ station }: { station: Station }) {
  const s = useSyncExternalStore(station.subscribe, station.snapshot)
  const settings = useSettings()
  const [me, setMe] = useMe()
  const [name, setName] = useState(operator)
  // The author is the name that this tab shows, whatever another tab stores. A typed name ends with its shift.
  const who = me ? me.name || (operator() && name) : ''
  useEffect(() => station.setAuthor(who), [station, who])
  const route = useRoute(), mayTeach = !!me && ['engineer', 'admin', 'local'].includes(me.role) && !me.lines.length
  const offered = <T extends Pick<Action, 'allowed'>>(all: T[]) => all.filter(v => me && (v.allowed?.(me) ?? true))
  const view = offered(views).find(v => v.name === route.view), [action, setAction] = useState<Action>()
  const products = mayTeach && route.view.startsWith('products'), teaching = products || !!view
  const [dialog, setDialog] = useState<'' | 'help' | 'nodes' | 'note' | 'who' | 'light'>('')
  const [layers, setLayers] = useState(asTaken)
  const [drawing, setDrawing] = useState(false) // the box of a missed defect
  const [missed, setMissed] = useState<{ on: string; box: Box }>()
  const look = useLook(teaching ? undefined : s.current, s.call)
  useEffect(() => { if (teaching) station.shown(s.scene, 'loading', performance.now()) }, [teaching]) // it must be seen anew
  const t = texts[settings.language]
  useEffect(() => station.start(), [station])

  const shared = useMemo<Shared>(() => ({
    station, s, t, language: settings.language,
    name: (b, c) => label(station.recipeOf(b)?.classes[c]?.labels, settings.language, c),
  }), [station, s, t, settings.language])

  const hasHeatmap = !!s.current?.result.judgements.some(j => j.heatmap), hasReference = !!s.current && !!referenceOf(s.current.result)
  const obey = (c: Command, at = performance.now()) => {
    const turn = (layer: 'boxes' | 'heatmap' | 'difference') => setLayers(l => ({ ...l, [layer]: !l[layer] }))
    switch (c.do) {
      case 'undo': return void station.undo(at)
      case 'escape':
        if (s.current?.result.image?.state !== 'IMAGE_STATE_KEPT') return station.tell('noPicture')
        station.tell(drawing ? undefined : 'draw')
        return setDrawing(!drawing)
      case 'note': case 'help': return setDialog(c.do)
      case 'light': return setDialog(d => (d === 'light' ? '' : 'light'))
      case 'call': return station.chooseCall(c.number - 1)
      case 'step': return station.step(c.by)
      case 'board': return station.board(c.by)
      case 'zoom': return look.zoom(c.by > 0 ? 1.4 : 1 / 1.4)
      case 'whole': return look.whole()
      case 'pixels': return look.pixels()
      case 'reference': return hasReference ? setLayers(l => ({ ...l, reference: true })) : station.tell('noReference')
      case 'difference': return hasReference ? turn(c.do) : station.tell('noReference')
      case 'heatmap': return hasHeatmap ? turn(c.do) : station.tell('noHeatmap')
      case 'boxes': return turn(c.do)
      default: return station.say(c.do, at)
    }
  }
  const release = () => setLayers(l => (l.reference ? { ...l, reference: false } : l))

  useKeys(station, !teaching, { obey, release, cancel() { if (drawing) { setDrawing(false); station.tell(undefined) } } })

  useEffect(() => setDrawing(false), [s.current?.id])

  // The next two boards' pictures are on their way while this one is looked at; of a large one the node has then at
  // least begun.
  const next = s.current && nextOpen(s.queue, s.current.id, b => station.said(b).open)
  const second = next && nextOpen(s.queue, next.id, b => b.id !== s.current?.id && station.said(b).open)
  useEffect(() => {
    for (const b of [next, second]) if (b?.result.image?.state === 'IMAGE_STATE_KEPT') new Image().src = pictureOf(b.result).tiles ? viewURL(b.id, 512) : pictureOf(b.result).url
  }, [next?.id, second?.id])

  const stale = s.stale.at(0), staleBoard = stale && s.queue.boards.find(b => b.id === stale.board)
  const close = () => setDialog('')
  return <StationContext value={shared}>
    {/* A click leaves the focus where it was, so that Space stays the reference's key. */}
    <div className="page" onMouseDown={e => { if ((e.target as Element).closest('button, .tab')) e.preventDefault() }}>
      <TopBar who={who} settings={settings} mayTeach={mayTeach} at={view?.name ?? (products ? 'products' : 'queue')} views={offered(views)} actions={offered(actions)} onAction={setAction} onWho={() => setDialog('who')} onNodes={() => setDialog('nodes')} />
      <Banner teaching={teaching} />
      {!teaching && <main>
        <StillQueue />
        {s.current ? <>
          <div className="middle">
            <Tools look={look} layers={layers} setLayers={setLayers} obey={obey} release={release} light={dialog === 'light'} hasHeatmap={hasHeatmap} />
            <Stage board={s.current} call={s.call} look={look} layers={layers} drawing={drawing}
              onDrawn={box => { setDrawing(false); station.tell(undefined); setMissed({ on: s.current!.id, box }) }} />
            <StillStrip board={s.current} call={s.call} />
          </div>
          <StillWhy board={s.current} call={s.call} />
        </> : <div className="idle" role="status">{s.loading ? <p>{t.loading}</p> : <><h1>{t.idle}</h1><p>{t.idleNext}</p></>}</div>}
      </main>}
      {!teaching && <Footer obey={obey} />}
      {mayTeach && <StillProducts route={products ? route.view + (route.path && `/${route.path}`) : undefined} who={who} />}
      {view && me && <view.Component route={route} me={me} who={who} />}
    </div>
    {action && me && <action.Component route={route} me={me} who={who} onClose={() => setAction(undefined)} />}
    {dialog === 'help' && <Help onClose={close} />}
    {dialog === 'nodes' && <Nodes onClose={close} />}
    {missed && s.current?.id === missed.on && <MissedDialog board={s.current} box={missed.box} onClose={() => setMissed(undefined)} />}
    {dialog === 'note' && <NoteDialog onClose={close} />}
    {s.overruling && <OverruleDialog {...s.overruling} />}
    {staleBoard && !s.overruling && missed?.on !== (s.current?.id ?? '') && <StaleDialog key={stale.id} saying={stale} board={staleBoard} />}
    {me === null && <LoginDialog onDone={setMe} />}
    {me && !me.name && (dialog === 'who' || !who) && <WhoDialog was={who} onClose={name => { if (name) { setOperator(name); setName(name); station.tell(undefined) } close() }} />}
    {me?.name && dialog === 'who' && <LogoutDialog me={me} onClose={close} />}
  </StationContext>
}
