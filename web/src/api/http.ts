// JSON requests to the node, and their errors.
import type { Error as WireError } from '../wire.gen.ts'
import { describeAnswer, noAnswer } from './errors.ts'

/** A change that the gate has refused, and kept as a draft. */
export type GateError = NonNullable<WireError['held']>

/** The node understood the request and refuses it for good. Every other error may be temporary. */
export class RefusedError extends Error {
  constructor(
    message: string,
    readonly status: number,
    readonly gateError?: GateError,
    readonly needsReason = false,
    /** The code of the node's problem, if it has sent one. */
    readonly code?: string,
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
/** For work that yields to the line on a busy node, and for large files. Milliseconds. */
export const longTimeout = 3600_000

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
    request.onerror = () => reject(new TypeError('the upload broke off'))
    request.onabort = () => reject(init.signal!.reason)
    init.signal?.addEventListener('abort', () => request.abort())
    request.send(init.body as FormData)
  })
}

type Request = [url: string, init?: RequestInit & { onUpload?: UploadListener }, timeout?: number]

/** Turns the browser's error into the page's, unless the caller has cancelled the request. */
const failed = (init?: RequestInit) => (error: Error) => {
  throw init?.signal?.aborted ? error : noAnswer(error)
}

/** Returns the response, whatever its status. Every request of the page is sent here. */
export function send(...[url, init, timeout = defaultTimeout]: Request): Promise<Response> {
  const deadline = AbortSignal.timeout(timeout)
  const signal = init?.signal ? AbortSignal.any([deadline, init.signal]) : deadline
  const sent = init?.onUpload
    ? upload(url, { ...init, signal }, init.onUpload)
    : fetch(url, { ...init, signal })
  return sent.catch(failed(init))
}

export const fetchJSON = async <T>(...request: Request) =>
  (await (await fetchResponse(...request)).json().catch(failed(request[1]))) as T

/** Downloads an image or another file. */
export const fetchBlob = async (url: string, signal?: AbortSignal) =>
  (await fetchResponse(url, { signal }, longTimeout)).blob().catch(failed({ signal }))

/** Returns a successful response, and throws the node's error otherwise. */
export async function fetchResponse(...request: Request): Promise<Response> {
  const response = await send(...request)
  if (response.ok) return response

  const { status } = response
  const body = ((await response.json().catch(() => null)) ?? {}) as Partial<WireError>
  const message = describeAnswer(status, body)
  if (status === unauthorizedStatus) {
    dispatchEvent(new Event(loginRequiredEvent))
    throw new UnauthenticatedError(message) // not a refusal, so the caller tries again after the login
  }
  if (status === forbiddenStatus && request[1]?.method === 'POST') {
    dispatchEvent(new Event(identityChangedEvent))
  }

  const isClientError = status >= 400 && status < 500
  const isTemporary = status === requestTimeoutStatus || status === tooManyRequestsStatus
  throw isClientError && !isTemporary
    ? new RefusedError(message, status, body.held, body.needsReason, body.problem?.code)
    : new Error(message)
}
