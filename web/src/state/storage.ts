// Keeps the outbox, the undo history and the tab's id over a reload.
import { randomID } from '../api/id.ts'
import type { StoredState } from './reducer.ts'
import type { PendingDecision, UndoHistory } from './state.ts'

/** Each decision has its own key, so that two windows of one browser never overwrite each other's. */
const decisionPrefix = 'assay.decision.'
const historyKey = 'assay.history'
const clientKey = 'assay.client'

export class BrowserStorage {
  constructor(
    private readonly local: Storage,
    private readonly session: Storage,
  ) {}

  load(): StoredState {
    // With the same id, a reloaded tab finds its own claim.
    const clientID = this.session.getItem(clientKey) ?? randomID()
    this.session.setItem(clientKey, clientID)

    const stored = JSON.parse(this.session.getItem(historyKey) ?? 'null') as UndoHistory | null
    return {
      clientID,
      decisions: this.loadDecisions(),
      history: stored ?? { steps: [] },
    }
  }

  private loadDecisions(): PendingDecision[] {
    const decisions: PendingDecision[] = []
    for (let i = 0; i < this.local.length; i++) {
      const key = this.local.key(i)
      if (!key?.startsWith(decisionPrefix)) continue
      try {
        decisions.push(JSON.parse(this.local.getItem(key) ?? '') as PendingDecision)
      } catch {
        // This page did not write it.
      }
    }
    return decisions.sort((a, b) => a.order - b.order || (a.id < b.id ? -1 : 1))
  }

  storeDecision(decision: PendingDecision): void {
    // After a reload a stale decision is sent again, which fetches the result that its dialog needs.
    tryStore(this.local, decisionPrefix + decision.id, { ...decision, stale: undefined })
  }

  deleteDecision(decisionID: string): void {
    this.local.removeItem(decisionPrefix + decisionID)
  }

  storeHistory(history: UndoHistory): void {
    tryStore(this.session, historyKey, history)
  }
}

function tryStore(storage: Storage, key: string, value: unknown): void {
  try {
    storage.setItem(key, JSON.stringify(value))
  } catch {
    // The storage is full or forbidden. The value is still in the state, and only a reload would lose it.
  }
}
