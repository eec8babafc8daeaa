// JSON requests to the node, and their errors.
import type { Error as WireError } from '../wire.gen.ts'

/** A change that the gate has refused, and kept as a draft. */
export type GateError = NonNullable<WireError['held']>

/** The node understood the request and refuses it for good. Every other error may be temporary. */
export class RefusedError extends Error {
  constructor(
    message: string,
    readonly status: number,
    readonly gateError?: GateError,
  ) {
    super(message)
  }
}

export const gateErrorOf = (error: unknown) =>
  error instanceof RefusedError ? error.gateError : undefined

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

export async function fetchJSON<T>(
  url: string,
  init?: RequestInit,
  timeout = defaultTimeout,
): Promise<T> {
  const deadline = AbortSignal.timeout(timeout)
  const signal = init?.signal ? AbortSignal.any([deadline, init.signal]) : deadline
  const response = await fetch(url, { ...init, signal })
  if (response.ok) return (await response.json()) as T

  const { status } = response
  const body = (await response.json().catch(() => ({}))) as Partial<WireError>
  const message = body.message ?? `HTTP ${status}`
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
    ? new RefusedError(message, status, body.held)
    : new Error(message)
}
