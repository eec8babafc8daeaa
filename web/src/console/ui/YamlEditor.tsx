import { standardKeymap, history, historyKeymap } from '@codemirror/commands'
import { yaml } from '@codemirror/lang-yaml'
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language'
import { lintGutter, setDiagnostics, type Diagnostic } from '@codemirror/lint'
import { EditorState, Transaction, type Text } from '@codemirror/state'
import { EditorView, keymap, lineNumbers } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { useEffect, useRef } from 'react'
import { useLatest } from '../../ui/hooks.ts'
import { texts } from '../i18n/index.ts'
import { useTexts } from './useTexts.ts'

export interface Problem {
  /** From 1. 0: it concerns the whole text. */
  line: number
  column?: number
  message: string
}

interface Props {
  label: string
  value: string
  /** Without it, the text can only be read. */
  onChange?(value: string): void
  problems?: Problem[]
}

const theme = EditorView.theme({
  '&': { background: 'var(--raised)', fontSize: '13px', minHeight: '240px' },
  '.cm-scroller': { fontFamily: 'ui-monospace, Consolas, monospace', lineHeight: '1.55' },
  '.cm-content': { caretColor: 'var(--text)' },
  '.cm-gutters': { background: 'var(--panel)', color: 'var(--dim)', borderColor: 'var(--line)' },
  '.cm-tooltip': { background: 'var(--panel)', borderColor: 'var(--line-strong)' },
  // CodeMirror's own marks are data URLs, which the page's policy forbids.
  '.cm-lintRange-error': { backgroundImage: 'none', textDecoration: 'underline wavy var(--fail)' },
  '.cm-lint-marker-error': { content: 'normal', background: 'var(--fail)', borderRadius: '50%' },
  '&.cm-focused': { outline: '2px solid var(--accent)' },
})

const colours = HighlightStyle.define([
  { tag: tags.definition(tags.propertyName), color: 'var(--accent)' },
  { tag: tags.string, color: 'var(--pass)' },
  { tag: tags.comment, color: 'var(--dim)' },
])

function toDiagnostic(doc: Text, { line, column = 1, message }: Problem): Diagnostic {
  const { from, to } = doc.line(Math.min(line, doc.lines))
  return { from: Math.min(from + Math.max(column - 1, 0), to), to, severity: 'error', message }
}

/** A YAML text with its problems, which are marked in their lines and listed below it. Tab moves the focus on. */
export function YamlEditor({ label, value, onChange, problems = [] }: Props) {
  const text = useTexts(texts)
  const host = useRef<HTMLDivElement>(null)
  const view = useRef<EditorView>(null)
  const latest = useLatest({ value, onChange })
  const readOnly = !onChange

  useEffect(() => {
    // The page's policy forbids style elements. In a shadow root, CodeMirror constructs its style sheet instead.
    const root = host.current!.shadowRoot ?? host.current!.attachShadow({ mode: 'open' })
    const editor = new EditorView({
      root,
      parent: root,
      doc: latest.current.value,
      extensions: [
        lineNumbers(),
        lintGutter(),
        history(),
        keymap.of([...standardKeymap, ...historyKeymap]),
        yaml(),
        syntaxHighlighting(colours),
        theme,
        EditorView.lineWrapping,
        EditorState.readOnly.of(readOnly),
        EditorView.contentAttributes.of({
          'aria-label': label,
          lang: 'en',
          translate: 'no',
          tabindex: '0',
        }),
        EditorView.updateListener.of(({ docChanged, state, transactions }) => {
          const typed = docChanged && !transactions.some((t) => t.annotation(Transaction.remote))
          if (typed) latest.current.onChange?.(state.doc.toString())
        }),
      ],
    })
    view.current = editor
    return () => editor.destroy()
  }, [label, readOnly])

  useEffect(() => {
    const { doc } = view.current!.state
    if (doc.toString() === value) return
    view.current!.dispatch({
      changes: { from: 0, to: doc.length, insert: value },
      annotations: Transaction.remote.of(true),
    })
  }, [value])

  useEffect(() => {
    const { state } = view.current!
    const marks = problems.filter(({ line }) => line > 0).map((p) => toDiagnostic(state.doc, p))
    view.current!.dispatch(setDiagnostics(state, marks))
  }, [JSON.stringify(problems), label, readOnly])

  const goTo = (problem: Problem) => {
    const anchor = toDiagnostic(view.current!.state.doc, problem).from
    view.current!.dispatch({ selection: { anchor }, scrollIntoView: true })
    view.current!.focus()
  }
  return (
    <div className="yaml-editor">
      <div ref={host} />
      <ul aria-live="polite">
        {problems.map((problem, i) => (
          <li key={i}>
            {problem.line > 0 && (
              <button type="button" className="tool-button" onClick={() => goTo(problem)}>
                {text.line(problem.line)}
              </button>
            )}
            <span lang="en">{problem.message}</span>
          </li>
        ))}
      </ul>
    </div>
  )
}
