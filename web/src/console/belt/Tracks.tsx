// The step that plays the video with its tracks and a running count, beside the settings that the node has proposed.
import { Pause, Play } from 'lucide-react'
import { useEffect, useMemo, useRef, useState, type FormEvent } from 'react'
import { useApp } from '../../app/context.ts'
import { describeProblem } from '../../problems/sentence.ts'
import type { Belt, BeltProposal, BeltVideo } from '../../wire.gen.ts'
import { sizeOf } from '../products/editor/tools/detector/boxes.ts'
import { IconButton } from '../products/try/IconButton.tsx'
import { useAnswer } from '../products/try/useAnswer.ts'
import { ErrorText, Field, Note } from '../ui/layout.tsx'
import { useTexts } from '../ui/useTexts.ts'
import { Button } from '../versions/parts.tsx'
import { fetchFrame } from './api.ts'
import { texts } from './i18n/index.ts'
import type { Settings } from './NewBelt.tsx'

const directions = ['right', 'left', 'down', 'up'] as const
const isVertical = (direction: string) => direction === 'down' || direction === 'up'

interface Props {
  video: BeltVideo
  proposal: BeltProposal
  onSettings(change: Settings): void
  onDone(): void
}

export function Tracks({ video, proposal, onSettings, onDone }: Props) {
  const { language } = useApp()
  const text = useTexts(texts)
  const [isEdited, setEdited] = useState(false)
  // A new proposal plays from its start, and fills the form again.
  const key = useMemo(() => Math.random(), [proposal])
  useEffect(() => setEdited(false), [proposal])
  return (
    <div className="belt-columns">
      <Player key={key} {...{ video, proposal }} />
      <div className="card belt-side">
        <b role="status">{text.recorded(proposal.parts)}</b>
        {proposal.warnings.map((it) => (
          <Note key={it.code} tone="warning">
            {describeProblem(it, language)}
          </Note>
        ))}
        <SettingsForm key={key} {...{ proposal, isEdited, setEdited, onSettings }} />
        <div className="button-row end belt-next">
          <Button
            primary
            disabled={isEdited || proposal.parts === proposal.cutParts}
            onClick={onDone}
          >
            {text.seeParts}
          </Button>
        </div>
      </div>
    </div>
  )
}

const valuesOf = ({ line, maxSpeed, window }: Belt) => ({ line, maxSpeed, ...window! })

function SettingsForm(
  props: Pick<Props, 'proposal' | 'onSettings'> & {
    isEdited: boolean
    setEdited(is: boolean): void
  },
) {
  const { proposal, isEdited, setEdited, onSettings } = props
  const text = useTexts(texts)
  const belt = proposal.belt!
  const proposed = valuesOf(belt)
  const submit = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    const form = new FormData(event.currentTarget)
    const read = (name: keyof typeof proposed) => Number(form.get(name))
    const isChanged = (name: keyof typeof proposed) => read(name) !== proposed[name]
    const direction = form.get('direction') as string
    const change: Settings = { direction }
    // A line across the other axis means nothing, so 0 lets the node propose it again.
    if (isVertical(direction) !== isVertical(belt.direction)) change.line = 0
    if (isChanged('line')) change.line = read('line')
    if (isChanged('maxSpeed')) change.maxSpeed = read('maxSpeed')
    if (isChanged('width') || isChanged('height')) {
      change.window = { width: read('width'), height: read('height') }
    }
    onSettings(change)
  }
  const number = (name: keyof typeof proposed, hint?: string) => (
    <Field label={text.settings[name]} hint={hint}>
      <input type="number" name={name} required min={1} defaultValue={proposed[name]} />
    </Field>
  )
  return (
    <form className="belt-settings" onChange={() => setEdited(true)} onSubmit={submit}>
      <Field label={text.settings.direction}>
        <select name="direction" defaultValue={belt.direction}>
          {directions.map((it) => (
            <option key={it} value={it}>
              {text.directions[it]}
            </option>
          ))}
        </select>
      </Field>
      {number('line')}
      {number('width')}
      {number('height')}
      {number('maxSpeed', text.speedHint(proposal.speed))}
      {isEdited && <button className="button-secondary">{text.apply}</button>}
    </form>
  )
}

function Player({ video, proposal }: Pick<Props, 'video' | 'proposal'>) {
  const text = useTexts(texts)
  const { frames } = proposal
  const { box, line, direction } = proposal.belt!
  const area = box!
  const [at, setAt] = useState(0)
  const [isPlaying, setPlaying] = useState(true)
  const canvas = useRef<HTMLCanvasElement>(null)
  // The tracks come with their picture, so that a slow network never draws them on another frame.
  const { value, pending, error } = useAnswer(
    useMemo(
      () => async (signal: AbortSignal) => {
        const asked = performance.now()
        return {
          ...frames[at],
          asked,
          bitmap: await fetchFrame(video, frames[at].frame, area, signal),
        }
      },
      [at],
    ),
  )
  useEffect(() => {
    if (!value) return
    Object.assign(canvas.current!, { width: value.bitmap.width, height: value.bitmap.height })
    canvas.current!.getContext('2d')!.drawImage(value.bitmap, 0, 0)
  }, [value])
  useEffect(() => {
    if (!isPlaying || pending || !value) return
    if (at === frames.length - 1) return setPlaying(false)
    const seconds = video.seconds[frames[at + 1].frame] - video.seconds[value.frame]
    const timer = setTimeout(() => setAt(at + 1), value.asked + 1000 * seconds - performance.now())
    return () => clearTimeout(timer)
  }, [isPlaying, pending, value])
  const toggle = () => {
    if (!isPlaying && at === frames.length - 1) setAt(0)
    setPlaying(!isPlaying)
  }

  const { width, height } = sizeOf(area)
  const ratio = width / height
  return (
    <div className="belt-stage with-controls">
      <div className="box-stage">
        <div style={{ aspectRatio: ratio, width: `min(100cqw, ${ratio} * 100cqh)` }}>
          <canvas ref={canvas} />
          <svg viewBox={`${area.x1} ${area.y1} ${width} ${height}`} aria-hidden="true">
            <polyline
              points={
                isVertical(direction)
                  ? `${area.x1},${line} ${area.x2},${line}`
                  : `${line},${area.y1} ${line},${area.y2}`
              }
            />
            {value?.parts.map(({ track, box: it, counted }) => (
              <rect key={track} data-counted={counted} x={it!.x1} y={it!.y1} {...sizeOf(it!)} />
            ))}
          </svg>
        </div>
      </div>
      <div className="button-row">
        <IconButton
          title={isPlaying ? text.pause : text.play}
          Icon={isPlaying ? Pause : Play}
          onClick={toggle}
        />
        <input
          type="range"
          className="grow"
          aria-label={text.second(video.seconds[frames[at].frame].toFixed(1))}
          max={frames.length - 1}
          value={at}
          onChange={({ target }) => {
            setPlaying(false)
            setAt(target.valueAsNumber)
          }}
        />
        <b className="belt-count" data-testid="count">
          {text.count(value?.count ?? 0)}
        </b>
        <ErrorText error={error} />
      </div>
    </div>
  )
}
