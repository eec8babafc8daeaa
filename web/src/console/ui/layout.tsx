// The parts of which each console page is built.
import { useId, type ReactNode } from 'react'
import { useApp } from '../../app/context.ts'
import { inPageWords } from '../../problems/pageWords.ts'
import type { Resource } from './useResource.ts'

interface PageProps {
  title: string
  /** One sentence under the title. */
  summary?: ReactNode
  /** Buttons beside the title. */
  actions?: ReactNode
  /** A SideList. */
  side?: ReactNode
  className?: string
  children: ReactNode
}

export function Page({ title, summary, actions, side, className = '', children }: PageProps) {
  return (
    <main className={`console-page ${side ? 'with-side' : ''} ${className}`}>
      {side}
      <div className="sheet">
        <div className="heading">
          <div className="grow">
            <h1>{title}</h1>
            {summary && <p className="muted">{summary}</p>}
          </div>
          {actions}
        </div>
        {children}
      </div>
    </main>
  )
}

export interface Link {
  href: string
  title: string
  current: boolean
  detail?: ReactNode
}

/** The things of which a page shows one. */
export function SideList(props: { label: string; links: Link[] }) {
  return (
    <nav className="side-list" aria-label={props.label}>
      {props.links.map(({ href, title, current, detail }) => (
        <a key={href} className="list-item" href={href} aria-current={current}>
          <b>{title}</b>
          {detail && <span className="item-row">{detail}</span>}
        </a>
      ))}
    </nav>
  )
}

/** The sections of a page, as links. */
export function Tabs({ label, links }: { label: string; links: Link[] }) {
  return (
    <nav className="page-tabs" aria-label={label}>
      {links.map(({ href, title, current, detail }) => (
        <a key={href} className="tab" href={href} aria-current={current}>
          {title}
          {detail && <span className="count">{detail}</span>}
        </a>
      ))}
    </nav>
  )
}

export function Card(props: { title: string; actions?: ReactNode; children: ReactNode }) {
  const id = useId()
  return (
    <section className="card" aria-labelledby={id}>
      <div className="heading">
        <h2 id={id} className="grow">
          {props.title}
        </h2>
        {props.actions}
      </div>
      {props.children}
    </section>
  )
}

/** A control with its label, and a hint below them. */
export function Field(props: { label: string; hint?: string; children: ReactNode }) {
  return (
    <div className="field">
      <label>
        {props.label}
        {props.children}
      </label>
      {props.hint && <p className="muted">{props.hint}</p>}
    </div>
  )
}

interface CheckboxProps {
  label: ReactNode
  checked: boolean
  onChange(isOn: boolean): void
}

export const Checkbox = ({ label, checked, onChange }: CheckboxProps) => (
  <label className="check">
    <input type="checkbox" checked={checked} onChange={({ target }) => onChange(target.checked)} />
    {label}
  </label>
)

export type Tone = 'good' | 'warning' | 'bad' | 'neutral'

/** A state in a word or two. The words carry the meaning; the colour only helps. */
export const Status = ({ tone, children }: { tone: Tone; children: ReactNode }) => (
  <span className={`status-label ${tone}`}>{children}</span>
)

/** A sentence or two that the reader must not miss. */
export const Note = ({ tone, children }: { tone: Tone; children: ReactNode }) => (
  <div className={`callout ${tone}`}>{children}</div>
)

/** An error of a request. */
export const ErrorText = ({ error }: { error?: string }) =>
  error ? (
    <p className="error" role="alert">
      {inPageWords(error)}
    </p>
  ) : null

/** Shows a resource once it has arrived, and its last error. */
export function Loaded<T>({
  from,
  children,
}: {
  from: Resource<T>
  children(value: T): ReactNode
}) {
  const { t } = useApp()
  return (
    <>
      <ErrorText error={from.error} />
      {from.value !== undefined
        ? children(from.value)
        : !from.error && <p className="muted">{t.loading}</p>}
    </>
  )
}
