// Who uses this browser, and what they may do.
import { describeAnswer } from '../api/errors.ts'
import { unauthorizedStatus } from '../api/http.ts'
import { call, rawCall } from '../api/routes.ts'
import type { ChangePasswordRequest, CreateFirstAdminRequest, Identity } from '../wire.gen.ts'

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

let isLoginOptional = false

export async function fetchIdentity() {
  const identity = await call('GET /v1/me')
  isLoginOptional = location.protocol === 'http:' && !identity.sso // only a loopback port has no TLS
  return identity
}

/**
 * Whose data and unsaved edits the console holds. Where the login is optional, they belong to the browser tab,
 * so that logging in as the admin in the middle of a job resets nothing.
 */
export const ownerOf = (user: string) => (isLoginOptional ? '' : user)

export const needsFirstAdmin = async () => (await call('GET /v1/first-admin')).needed

export const createFirstAdmin = (body: CreateFirstAdminRequest) =>
  call('POST /v1/first-admin', { body })

/** Returns undefined if the name or the password is wrong. */
export async function logIn(name: string, password: string): Promise<Identity | undefined> {
  const response = await rawCall('POST /v1/login', { body: { name, password } })
  if (response.status === unauthorizedStatus) return
  if (!response.ok) throw new Error(describeAnswer(response.status, {}))
  return response.json()
}

/** Returns false if the old password is wrong. */
export async function changePassword(request: ChangePasswordRequest): Promise<boolean> {
  const response = await rawCall('POST /v1/password', { body: request })
  if (!response.ok && response.status !== unauthorizedStatus) {
    throw new Error(describeAnswer(response.status, {}))
  }
  return response.ok
}

export async function logOut(): Promise<void> {
  const response = await rawCall('POST /v1/logout')
  if (!response.ok) throw new Error(describeAnswer(response.status, {}))
}
