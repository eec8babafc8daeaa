// Runs the reducer's effects, and reports their outcome as events.
import type { ApiClient } from '../api/client.ts'
import { RefusedError, staleStatus, UnauthenticatedError } from '../api/http.ts'
import type { Delivery, Effect, Failure, Reply, ReviewEvent } from './events.ts'
import type { PendingDecision } from './state.ts'
import type { BrowserStorage } from './storage.ts'

const pageSize = 200

export class EffectRunner {
  private closeStream?: () => void
  private readonly timers = new Map<string, ReturnType<typeof setTimeout>>()
  /** The last claim or removal for each result. */
  private readonly claimRequests = new Map<string, Promise<unknown>>()

  constructor(
    private readonly api: ApiClient,
    private readonly storage: BrowserStorage,
    private readonly dispatch: (event: ReviewEvent) => void,
  ) {}

  run(effect: Effect): void {
    const { api } = this
    switch (effect.type) {
      case 'openStream':
        return this.openStream(effect.filter)
      case 'closeStream':
        return this.closeStream?.()
      case 'loadPage': {
        const page = api.listResults(new URLSearchParams(effect.query), pageSize, effect.pageToken)
        return void this.report(page, (reply) => ({
          type: 'pageLoaded',
          token: effect.token,
          reply,
        }))
      }
      case 'loadReadiness':
        return void this.report(api.getReadiness(), (reply) => ({
          type: 'readinessLoaded',
          token: effect.token,
          reply,
        }))
      case 'reloadResult':
        return void this.report(api.getResult(effect.id), (reply) => ({
          type: 'resultReloaded',
          token: effect.token,
          reply,
        }))
      case 'loadLinkedResult':
        return void this.report(api.getResult(effect.id), (reply) => ({
          type: 'linkedResultLoaded',
          token: effect.token,
          reply,
        }))
      case 'loadUndoneResult':
        return void this.report(api.getResult(effect.step.resultID), (reply) => ({
          type: 'undoneResultLoaded',
          step: effect.step,
          reply,
        }))
      case 'claim': {
        const { id, token, operator, clientID } = effect
        return this.serializeClaimRequest(id, () =>
          this.report(api.claim(id, operator, clientID), (reply) => ({
            type: 'claimAnswered',
            id,
            token,
            reply,
          })),
        )
      }
      case 'removeClaim':
        // If the request fails, the claim expires by itself.
        return this.serializeClaimRequest(effect.id, () =>
          toReply(api.removeClaim(effect.id, effect.operator, effect.clientID)),
        )
      case 'sendDecision':
        return void this.report(this.deliver(effect.decision), (reply) => ({
          type: 'decisionSent',
          decision: effect.decision,
          reply,
        }))
      case 'withdrawBulk':
        return void this.report(api.withdrawBulk(effect.decisionID, effect.operator), (reply) => ({
          type: 'bulkWithdrawn',
          decisionID: effect.decisionID,
          reply,
        }))
      case 'storeDecision':
        return this.storage.storeDecision(effect.decision)
      case 'deleteDecision':
        return this.storage.deleteDecision(effect.decisionID)
      case 'storeHistory':
        return this.storage.storeHistory(effect.history)
      case 'setTimer':
        this.clearTimer(effect.name)
        this.timers.set(
          effect.name,
          setTimeout(() => this.dispatch(effect.event), effect.delay),
        )
        return
      case 'clearTimer':
        return this.clearTimer(effect.name)
      default:
        return effect satisfies never
    }
  }

  private async report<T>(
    request: Promise<T>,
    toEvent: (reply: Reply<T>) => ReviewEvent,
  ): Promise<void> {
    this.dispatch(toEvent(await toReply(request)))
  }

  private openStream(filter: string): void {
    this.closeStream?.()
    this.closeStream = this.api.watchResults(new URLSearchParams(filter), {
      opened: (resumed) => this.dispatch({ type: 'streamOpened', resumed }),
      lost: () => this.dispatch({ type: 'streamLost' }),
      result: (result) => this.dispatch({ type: 'resultStreamed', result }),
      status: (status) => this.dispatch({ type: 'statusStreamed', status }),
      health: (readiness) => this.dispatch({ type: 'readinessStreamed', readiness }),
    })
  }

  private async deliver({
    resultID,
    operator,
    dispositions,
    revision,
  }: PendingDecision): Promise<Delivery> {
    try {
      const result = await this.api.addDispositions(resultID, operator, dispositions, revision)
      return { result, stale: false }
    } catch (error) {
      if (!(error instanceof RefusedError) || error.status !== staleStatus) throw error
      return { result: await this.api.getResult(resultID), stale: true }
    }
  }

  /** Sends the requests about one result one after the other: a removal must not overtake its claim. */
  private serializeClaimRequest(id: string, send: () => Promise<unknown>): void {
    const request = this.claimRequests.get(id)?.then(send, send) ?? send()
    this.claimRequests.set(id, request)
    void request.finally(() => {
      if (this.claimRequests.get(id) === request) this.claimRequests.delete(id)
    })
  }

  private clearTimer(name: string): void {
    clearTimeout(this.timers.get(name))
    this.timers.delete(name)
  }
}

export function toReply<T>(request: Promise<T>): Promise<Reply<T>> {
  return request.then(
    (value) => ({ ok: true, value }),
    (error: unknown) => ({ ok: false, failure: toFailure(error) }),
  )
}

function toFailure(error: unknown): Failure {
  if (error instanceof RefusedError) {
    return { kind: 'refused', status: error.status, message: error.message }
  }
  return { kind: error instanceof UnauthenticatedError ? 'unauthenticated' : 'unreachable' }
}
