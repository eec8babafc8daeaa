// Who uses this browser, and what they may do.
import { defaultTimeout, fetchJSON, unauthorizedStatus } from '../api/http.ts'
import type {
  ChangePasswordRequest,
  CreateFirstAdminRequest,
  FirstAdmin,
  Identity,
  LoginRequest,
} from '../wire.gen.ts'

export const minPasswordLength = 8 // as on the node

// The node enforces the roles. The page only hides what would be refused.
export const hasEngineerRole = (identity?: Identity | null) =>
  ['engineer', 'admin', 'local'].includes(identity?.role ?? '')

export const hasReviewerRole = (identity?: Identity | null) =>
  identity?.role === 'reviewer' || hasEngineerRole(identity)

/** Products and recipes are shared by all lines, so changing them needs an engineer for all lines. */
export const canChangeRecipes = (identity?: Identity | null) =>
  hasEngineerRole(identity) && !identity?.lines?.length

/** The name without the prefix that the node gives to the users of single sign-on. */
export const displayName = (name: string) => name.replace(/^sso:/, '')

export const fetchIdentity = () => fetchJSON<Identity>('/v1/me')

export const needsFirstAdmin = async () => (await fetchJSON<FirstAdmin>('/v1/first-admin')).needed

export const createFirstAdmin = (request: CreateFirstAdminRequest) =>
  fetchJSON('/v1/first-admin', { method: 'POST', body: JSON.stringify(request) })

/** Returns undefined if the name or the password is wrong. */
export async function logIn(name: string, password: string): Promise<Identity | undefined> {
  const response = await fetch('/v1/login', {
    method: 'POST',
    body: JSON.stringify({ name, password } satisfies LoginRequest),
    signal: AbortSignal.timeout(defaultTimeout),
  })
  if (response.status === unauthorizedStatus) return
  if (!response.ok) throw new Error(`HTTP ${response.status}`)
  return (await response.json()) as Identity
}

/** Returns false if the old password is wrong. */
export async function changePassword(request: ChangePasswordRequest): Promise<boolean> {
  const response = await fetch('/v1/password', {
    method: 'POST',
    body: JSON.stringify(request),
    signal: AbortSignal.timeout(defaultTimeout),
  })
  if (!response.ok && response.status !== unauthorizedStatus) {
    throw new Error(`HTTP ${response.status}`)
  }
  return response.ok
}

export async function logOut(): Promise<void> {
  const response = await fetch('/v1/logout', {
    method: 'POST',
    signal: AbortSignal.timeout(defaultTimeout),
  })
  if (!response.ok) throw new Error(`HTTP ${response.status}`)
}
