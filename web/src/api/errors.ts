// What a person reads when something fails. The texts of the browser and of a proxy are never shown.
import { languageTag, textsFor } from '../i18n/index.ts'
import { inPageWords } from '../problems/pageWords.ts'
import { sentenceOf } from '../problems/sentence.ts'
import type { Error as WireError } from '../wire.gen.ts'

const language = () =>
  globalThis.document?.documentElement?.lang === languageTag('zh') ? 'zh' : 'en'

/** Of google.rpc.Code. */
const codeNames: Record<number, string | undefined> = {
  3: 'INVALID_ARGUMENT',
  4: 'DEADLINE_EXCEEDED',
  5: 'NOT_FOUND',
  6: 'ALREADY_EXISTS',
  7: 'PERMISSION_DENIED',
  8: 'RESOURCE_EXHAUSTED',
  9: 'FAILED_PRECONDITION',
  10: 'ABORTED',
  14: 'UNAVAILABLE',
  16: 'UNAUTHENTICATED',
}

/** For an answer that has only an HTTP status, such as a proxy's error page. */
const statusNames: Record<number, string | undefined> = {
  400: 'INVALID_ARGUMENT',
  401: 'UNAUTHENTICATED',
  403: 'PERMISSION_DENIED',
  404: 'NOT_FOUND',
  408: 'DEADLINE_EXCEEDED',
  410: 'NOT_FOUND',
  413: 'TOO_LARGE',
  429: 'RESOURCE_EXHAUSTED',
  502: 'UNAVAILABLE',
  503: 'UNAVAILABLE',
  504: 'DEADLINE_EXCEEDED',
}

/** By the name of an exception of the browser. */
const exceptionNames: Record<string, string | undefined> = {
  TimeoutError: 'DEADLINE_EXCEEDED',
  InvalidStateError: 'UNREADABLE_FILE',
  EncodingError: 'UNREADABLE_FILE',
  NotReadableError: 'UNREADABLE_FILE',
  NotFoundError: 'UNREADABLE_FILE',
}

function sentenceFor(name = ''): string {
  const { errors, otherError } = textsFor(language())
  return errors[name] ?? otherError
}

/** The message for an answer with an error status. The node's words are English, so Chinese has their meaning first. */
export function describeAnswer(status: number, { problem, code, message }: Partial<WireError>) {
  const own = problem && sentenceOf(problem, language())
  if (own) return own
  const meaning = sentenceFor(codeNames[code ?? 0] ?? statusNames[status])
  // Without a code the message is not the node's. A single word, such as "stale", only names the code.
  if (typeof code !== 'number' || !message?.includes(' ')) return meaning
  const words = inPageWords(message)
  return language() === 'en' ? words : textsFor('zh').withOriginal(meaning, words)
}

/** The error for a request that got no answer, or only the beginning of one. */
export const noAnswer = (cause: Error) =>
  new Error(sentenceFor(exceptionNames[cause.name] ?? 'UNAVAILABLE'), { cause })

/**
 * What to show for a caught error. Only the page throws errors that are named Error, and it writes their messages for a
 * person. Any other kind, such as a TypeError or a DOMException, comes from the browser.
 */
export function messageOf(error: unknown): string {
  if (error instanceof Error && error.name === 'Error') return error.message
  const name = (error as Error | undefined)?.name ?? ''
  if (name !== 'AbortError') console.warn(error)
  return sentenceFor(exceptionNames[name] ?? 'PAGE_FAULT')
}
