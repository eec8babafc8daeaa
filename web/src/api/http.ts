// JSON requests to the node, and their errors.
import { languageTag, textsFor } from '../i18n/index.ts'
import { inPageWords } from '../problems/pageWords.ts'
import { sentenceOf } from '../problems/sentence.ts'
import type { Error as WireError } from '../wire.gen.ts'

/** A change that the gate has refused, and kept as a draft. */
export type GateError = NonNullable<WireError['held']>

/** The node understood the request and refuses it for good. Every other error may be temporary. */
export class RefusedError extends Error {
  constructor(
    message: string,
    readonly status: number,
    readonly gateError?: GateError,
    readonly needsReason = false,
  ) {
    super(message)
  }
}

export const gateErrorOf = (error: unknown) =>
  error instanceof RefusedError ? error.gateError : undefined

export const lacksReason = (error: unknown) => error instanceof RefusedError && error.needsReason

/** The node requires a login. */
export class UnauthenticatedError extends Error {}

export const unauthorizedStatus = 401
const forbiddenStatus = 403
const requestTimeoutStatus = 408
const tooManyRequestsStatus = 429
/** Precondition Failed: a decision was made on a revision that has changed since. */
export const staleStatus = 412

/** A window event: the node requires a login. */
export const loginRequiredEvent = 'assay:login'
/** A window event: somebody else may have logged in, in another tab. */
export const identityChangedEvent = 'assay:user'

/** A node that takes longer counts as unreachable. Milliseconds. */
export const defaultTimeout = 30_000

/** Gets the share of a request's body that is sent, from 0 to 1. */
export type UploadListener = (share: number) => void

/** fetch cannot tell how much of a body it has sent. */
function upload(url: string, init: RequestInit, onUpload: UploadListener): Promise<Response> {
  return new Promise((resolve, reject) => {
    init.signal?.throwIfAborted()
    const request = new XMLHttpRequest()
    request.open(init.method!, url)
    request.upload.onprogress = ({ loaded, total }) => onUpload(loaded / total)
    request.onload = () => resolve(new Response(request.responseText, { status: request.status }))
    request.onerror = () => reject(new TypeError('Failed to fetch'))
    request.onabort = () => reject(init.signal!.reason)
    init.signal?.addEventListener('abort', () => request.abort())
    request.send(init.body as FormData)
  })
}

const isChinese = () => globalThis.document?.documentElement?.lang === languageTag('zh')

/** The node's words are English. In another language, the meaning of its code comes first. */
function translate(code: number | 'unreachable' | undefined, message: string): string {
  if (!isChinese()) return message
  const { errors, otherError, withOriginal } = textsFor('zh')
  return withOriginal(errors[codeNames[code ?? ''] ?? ''] ?? otherError, message)
}

/** Of google.rpc.Code. */
const codeNames: Record<string, string | undefined> = {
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
  unreachable: 'UNAVAILABLE',
}

export const fetchJSON = async <T>(...request: Parameters<typeof fetchResponse>) =>
  (await (await fetchResponse(...request)).json()) as T

/** Returns a successful response, and throws the node's error otherwise. */
export async function fetchResponse(
  url: string,
  init?: RequestInit & { onUpload?: UploadListener },
  timeout = defaultTimeout,
): Promise<Response> {
  const deadline = AbortSignal.timeout(timeout)
  const signal = init?.signal ? AbortSignal.any([deadline, init.signal]) : deadline
  const sent = init?.onUpload
    ? upload(url, { ...init, signal }, init.onUpload)
    : fetch(url, { ...init, signal })
  const response = await sent.catch((error: Error) => {
    throw init?.signal?.aborted ? error : new Error(translate('unreachable', error.message))
  })
  if (response.ok) return response

  const { status } = response
  const body = (await response.json().catch(() => ({}))) as Partial<WireError>
  const message =
    (body.problem && sentenceOf(body.problem, isChinese() ? 'zh' : 'en')) ??
    translate(body.code, inPageWords(body.message ?? `HTTP ${status}`))
  if (status === unauthorizedStatus) {
    dispatchEvent(new Event(loginRequiredEvent))
    throw new UnauthenticatedError(message) // not a refusal, so the caller tries again after the login
  }
  if (status === forbiddenStatus && init?.method === 'POST') {
    dispatchEvent(new Event(identityChangedEvent))
  }

  const isClientError = status >= 400 && status < 500
  const isTemporary = status === requestTimeoutStatus || status === tooManyRequestsStatus
  throw isClientError && !isTemporary
    ? new RefusedError(message, status, body.held, body.needsReason)
    : new Error(message)
}
