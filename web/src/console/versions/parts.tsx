// Small components that several tabs use.
import { useState } from 'react'
import { gateErrorOf } from '../../api/http.ts'
import { call, pageURL, type ApiURL } from '../../api/routes.ts'
import { formatDateTime } from '../../i18n/index.ts'
import { fromLocalTime, toLocalTime } from '../../i18n/time.ts'
import { Field } from '../ui/layout.tsx'
import { useResource } from '../ui/useResource.ts'
import { once } from '../ui/once.ts'
import { useTexts } from '../ui/useTexts.ts'
import { go, linkTo } from './api.ts'
import { texts } from './i18n/index.ts'

export function Button(props: {
  primary?: boolean
  disabled?: boolean
  /** The name that is read out, where several buttons have one text. */
  label?: string
  /** The button confirms something, so a double click counts as one click. */
  confirms?: boolean
  children: string
  onClick(): void
}) {
  return (
    <button
      type="button"
      className={props.primary ? 'button-primary' : 'button-secondary'}
      aria-label={props.label && `${props.children}: ${props.label}`}
      disabled={props.disabled}
      {...(props.confirms ? once(props.onClick) : { onClick: props.onClick })}
    >
      {props.children}
    </button>
  )
}

/** Who did something, and when. */
export function Stamp({ by, at }: { by: string; at: string | null }) {
  return (
    <span className="versions-stamp">
      <span>{by}</span>
      {at && (
        <time className="muted" dateTime={at}>
          {formatDateTime(at)}
        </time>
      )}
    </span>
  )
}

/** A choice of one among a few. */
export function Choices<T extends string>(props: {
  label: string
  options: [value: NoInfer<T>, title: string][]
  value?: T
  onChange(value: NoInfer<T>): void
}) {
  return (
    <div className="button-row versions-choices" role="group" aria-label={props.label}>
      {props.options.map(([value, title]) => (
        <button
          key={value}
          type="button"
          className="button-secondary"
          aria-pressed={value === props.value}
          onClick={(event) => {
            event.currentTarget.focus() // a focus ring on another would look like the choice
            props.onChange(value)
          }}
        >
          {title}
        </button>
      ))}
    </div>
  )
}

/** One page of a list, and the buttons that turn it. The URL must have a query. */
export function usePage<T extends { nextPageToken: string }>(url: ApiURL<T>, interval?: number) {
  const text = useTexts(texts)
  const [turned, setTurned] = useState({ url, tokens: [] as string[] })
  const tokens = turned.url === url ? turned.tokens : []
  const token = tokens.at(-1)
  const page = useResource(pageURL(url, token), interval)
  const next = page.value?.nextPageToken
  const pager = (next || token) && (
    <div className="button-row end">
      <Button disabled={!token} onClick={() => setTurned({ url, tokens: tokens.slice(0, -1) })}>
        {text.previousPage}
      </Button>
      <Button disabled={!next} onClick={() => setTurned({ url, tokens: [...tokens, next!] })}>
        {text.nextPage}
      </Button>
    </div>
  )
  return { ...page, pager }
}

/** Waits for a change. If the gate keeps it as a draft, this opens the draft, which explains why. */
export async function throughGate<T>(change: Promise<T>, recipe?: string): Promise<T | undefined> {
  try {
    return await change
  } catch (error) {
    const draft = gateErrorOf(error)?.draft
    if (!draft) throw error
    const { effects } = await call('GET /v1/drafts/{id}', { path: { id: draft } })
    const name = recipe ?? effects[0]?.recipe
    if (!name) throw error
    go(linkTo(name, 'revisions', { draft, refused: '1' }))
    return undefined
  }
}

/** Selects recorded frames. The times are those of a datetime-local input. */
export interface Frames {
  from: string
  to: string
  lot: string
  line: string
  station: string
}

const shiftLength = 8 * 3_600_000

export const lastShift = () => framesSince(Date.now() - shiftLength)

/** The form has only minutes, so the time is rounded down. */
export function framesSince(time: number): Frames {
  return { from: toLocalTime(time).slice(0, 16), to: '', lot: '', line: '', station: '' }
}

const toInstant = (local: string) => fromLocalTime(local) || null

export const toFilter = (frames: Frames) => ({
  ...frames,
  from: toInstant(frames.from),
  to: toInstant(frames.to),
})

export function FramesFields(props: {
  value: Frames
  withoutTimes?: boolean
  onChange(value: Frames): void
}) {
  const text = useTexts(texts).frames
  const [proposedFrom] = useState(props.value.from)
  const change = (name: keyof Frames, value: string) => {
    const next = { ...props.value, [name]: value }
    // A lot means all of it, and not only what falls into the proposed time.
    if (name === 'lot' && next.from === proposedFrom) next.from = ''
    props.onChange(next)
  }
  const field = (name: keyof Frames, type = 'text') => (
    <Field label={text[name]}>
      <input
        type={type}
        placeholder={text.all}
        value={props.value[name]}
        onChange={(event) => change(name, event.target.value)}
      />
    </Field>
  )
  return (
    <>
      {!props.withoutTimes && (
        <div className="versions-row">
          {field('from', 'datetime-local')}
          {field('to', 'datetime-local')}
        </div>
      )}
      <div className="versions-row">
        {field('lot')}
        {field('line')}
        {field('station')}
      </div>
    </>
  )
}
