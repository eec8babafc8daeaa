// What differs between two versions of a recipe. Pure functions.
import { diffWordsWithSpace, structuredPatch } from 'diff'
import type { TemplateFile } from '../../wire.gen.ts'

export interface DiffLine {
  kind: 'same' | 'removed' | 'added'
  /** Its numbers in the two texts, from 1. */
  before?: number
  after?: number
  /** The text, in which the words that changed stand apart. */
  words: { text: string; changed?: boolean }[]
}

/** Beyond this many characters, changed words are not looked for: the time grows with the square. */
const maxMarkedLine = 500

/** Marks the words of each run of lines that is replaced line by line. */
function markWords(lines: DiffLine[]): void {
  const kinds = lines.map((line) => line.kind[0]).join('')
  for (const { index, 1: removed, 2: added } of kinds.matchAll(/(r+)(a+)/g)) {
    if (removed.length !== added.length) continue
    for (let i = index; i < index + removed.length; i++) {
      const before = lines[i]
      const after = lines[i + removed.length]
      if (before.words[0].text.length + after.words[0].text.length > 2 * maxMarkedLine) continue
      const parts = diffWordsWithSpace(before.words[0].text, after.words[0].text)
      before.words = parts.flatMap((p) => (p.added ? [] : [{ text: p.value, changed: p.removed }]))
      after.words = parts.flatMap((p) => (p.removed ? [] : [{ text: p.value, changed: p.added }]))
    }
  }
}

/** The hunks of a line diff, each with this many equal lines around its changes. */
export function diffHunks(before: string, after: string, context: number): DiffLine[][] {
  const clean = (text: string) => text && `${text.replaceAll('\r\n', '\n').trimEnd()}\n`
  const { hunks } = structuredPatch('', '', clean(before), clean(after), '', '', { context })
  return hunks.map(({ oldStart, newStart, lines }) => {
    const hunk = lines.map((line): DiffLine => {
      const words = [{ text: line.slice(1) }]
      if (line[0] === '-') return { kind: 'removed', before: oldStart++, words }
      if (line[0] === '+') return { kind: 'added', after: newStart++, words }
      return { kind: 'same', before: oldStart++, after: newStart++, words }
    })
    markWords(hunk)
    return hunk
  })
}

export interface ReferenceChange {
  name: string
  /** The SHA-256 of each side's file. Absent where that side has none. */
  before?: string
  after?: string
}

export function changedReferences(before: TemplateFile[], after: TemplateFile[]) {
  const digest = (files: TemplateFile[], name: string) =>
    files.find((file) => file.name === name)?.sha256
  const names = new Set([...before, ...after].map((file) => file.name))
  return [...names]
    .sort()
    .map((name): ReferenceChange => ({
      name,
      before: digest(before, name),
      after: digest(after, name),
    }))
    .filter((it) => it.before !== it.after)
}
