// Claims are advisory leases that keep two people from reviewing the same part. All times are milliseconds.
import type { ClaimResponse } from '../wire.gen.ts'
import type { Reply, Transition } from './events.ts'
import { needsReview, pendingDispositions, selectedItem } from './selectors.ts'

/** A claim lasts a minute, so one renewal may fail. */
export const claimRenewalInterval = 20_000
/** The stream may take this long to list the claim that denied ours. */
const maxStreamLag = 3000

const timerName = (id: string) => `claim ${id}`

/** Claims the selected item if somebody is reviewing it. Removes other claims once their decisions are recorded. */
export function syncClaims(tx: Transition): void {
  const { state, effects } = tx
  const { claims, operator } = state
  const item = selectedItem(state)
  const { automatic, resumed } = state.selection
  const isReviewed = state.attended && item && (automatic || resumed || needsReview(state, item))
  const wantedID = isReviewed ? item.id : ''

  const own = new Map(claims.own)
  for (const [id, claim] of claims.own) {
    const isNeeded = id === wantedID || pendingDispositions(state, id).length > 0
    if (claim.operator === operator && isNeeded) continue
    own.delete(id)
    effects.push({ type: 'clearTimer', name: timerName(id) })
    effects.push({ type: 'removeClaim', id, operator: claim.operator, clientID: claims.clientID })
  }
  claims.own = own

  if (!wantedID || !operator || own.has(wantedID)) return
  own.set(wantedID, { token: ++state.lastToken, operator, answered: false })
  requestClaim(tx, wantedID)
}

/** Requests or renews a claim, and schedules the next renewal. */
export function requestClaim({ state: { claims }, effects }: Transition, id: string): void {
  const claim = claims.own.get(id)
  if (!claim) return
  effects.push({
    type: 'claim',
    id,
    token: claim.token,
    operator: claim.operator,
    clientID: claims.clientID,
  })
  effects.push({
    type: 'setTimer',
    name: timerName(id),
    delay: claimRenewalInterval,
    event: { type: 'claimRenewalDue', id },
  })
}

/** Notes the answer to a claim. A failed request counts as an answer: claims never keep anybody from working. */
export function noteClaimAnswer(
  { state: { claims }, clock }: Transition,
  id: string,
  token: number,
  reply: Reply<ClaimResponse>,
): 'first' | 'renewal' | 'obsolete' {
  const denied = new Map(claims.denied)
  if (reply.ok && !reply.value.granted) {
    denied.set(id, { by: reply.value.claim, at: clock.monotonic })
  } else denied.delete(id)
  claims.denied = denied

  const claim = claims.own.get(id)
  if (claim?.token !== token) return 'obsolete'
  claims.own = new Map(claims.own).set(id, { ...claim, answered: true })
  return claim.answered ? 'renewal' : 'first'
}

/** Returns who else has claimed each result, and forgets the denials that the stream has not confirmed in time. */
export function resolveOthersClaims({ state, clock }: Transition): Map<string, string> {
  const { claims, operator } = state
  const others = new Map<string, string>()
  for (const claim of state.feed.status.claims) {
    // After a reload the claims can arrive before the operator's name. Until then this tab's claims count as its own.
    const isOwn = claim.client === claims.clientID && (!operator || claim.operator === operator)
    if (!isOwn) others.set(claim.resultId, claim.operator)
  }

  const denied = new Map(claims.denied)
  for (const [id, { by, at }] of claims.denied) {
    if (others.has(by.resultId) || clock.monotonic - at < maxStreamLag) others.set(id, by.operator)
    else denied.delete(id)
  }
  claims.denied = denied
  return others
}
