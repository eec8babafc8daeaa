// This screen's claims, and what it knows of other people's. All times are milliseconds.
import type { Node } from '../api/client.ts'
import { newID } from './outbox.ts'
import type { Claim, ClaimAnswer } from '../wire.ts'

/** A claim lasts a minute, so one renewal may fail. */
export const renewEvery = 20_000
/** The stream may take this long to list a claim that was in our way. */
const streamLag = 3000

interface Own {
  operator: string
  answered: boolean
  timer: ReturnType<typeof setInterval>
}

export class Claims {
  private readonly client: string
  private readonly own = new Map<string, Own>()
  private readonly denied = new Map<string, { by: Claim; at: number }>()
  /** The last request on each result. A release must not overtake its claim. */
  private readonly requests = new Map<string, Promise<unknown>>()

  /** answered gets no answer where the request failed: claims never keep anybody from working. */
  constructor(
    private readonly node: Node,
    session: Storage,
    private readonly answered: (id: string, first: boolean, answer?: ClaimAnswer) => void,
  ) {
    this.client = session.getItem('assay.client') ?? newID()
    session.setItem('assay.client', this.client) // a reload finds its own claim
  }

  /** Claims one result, or none with "". It releases the others, but none whose decision is still on its way. */
  hold(id: string, operator: string, sending: (id: string) => boolean): void {
    for (const [held, own] of this.own) {
      if (own.operator === operator && (held === id || sending(held))) continue
      clearInterval(own.timer)
      this.own.delete(held)
      this.inTurn(held, () => this.node.release(held, own.operator, this.client))
    }
    if (!id || !operator || this.own.has(id)) return
    const renew = () => this.inTurn(id, () => this.request(id, own))
    const own: Own = { operator, answered: false, timer: setInterval(renew, renewEvery) }
    this.own.set(id, own)
    renew()
  }

  private async request(id: string, own: Own): Promise<void> {
    const answer = await this.node.claim(id, own.operator, this.client).catch(() => undefined)
    if (answer && !answer.granted) this.denied.set(id, { by: answer.claim, at: performance.now() })
    else this.denied.delete(id)
    const first = !own.answered
    own.answered = true
    if (this.own.get(id) === own) this.answered(id, first, answer)
  }

  private inTurn(id: string, request: () => Promise<unknown>): void {
    const done = (this.requests.get(id)?.then(request) ?? request())
      .catch(() => {
        /* it expires by itself */
      })
      .then(() => {
        if (this.requests.get(id) === done) this.requests.delete(id)
      })
    this.requests.set(id, done)
  }

  awaitsAnswer = (id: string) => this.own.get(id)?.answered === false

  /** Who else is at a result, by its id, given the claims that the stream lists. */
  others(listed: Claim[], operator: string): Map<string, string> {
    // After a reload the claims can come before the operator's name. This screen's claims are its own until then.
    const isOwn = (c: Claim) => c.client === this.client && (!operator || c.operator === operator)
    const others = new Map(listed.filter((c) => !isOwn(c)).map((c) => [c.resultId, c.operator]))
    for (const [id, { by, at }] of this.denied) {
      if (others.has(by.resultId) || performance.now() - at < streamLag) others.set(id, by.operator)
      else this.denied.delete(id)
    }
    return others
  }
}
