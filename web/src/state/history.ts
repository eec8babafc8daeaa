// The undo stack of this tab. It survives a reload.
import type { Transition } from './events.ts'
import type { State, UndoStep } from './state.ts'

const maxSteps = 500

/** Adds a step. It replaces one with the same id: a bulk decision may be repeated. */
export function pushStep(tx: Transition, step: UndoStep): void {
  replaceStep(tx, step.decisionID, [step])
}

export function removeStep(tx: Transition, decisionID: string): void {
  replaceStep(tx, decisionID, [])
}

export const decidedCount = ({ history: { decided }, operator }: State) =>
  decided?.operator === operator ? decided.parts : 0

const finishedBy = (steps: UndoStep[]) => steps.reduce((sum, it) => sum + (it.finished ?? 0), 0)

function replaceStep({ state, effects }: Transition, decisionID: string, added: UndoStep[]): void {
  const kept = state.history.steps.filter((step) => step.decisionID !== decisionID)
  const steps = [...kept, ...added]
  const parts = decidedCount(state) + finishedBy(steps) - finishedBy(state.history.steps)
  state.history = {
    steps: steps.slice(-maxSteps),
    decided: { operator: state.operator, parts: Math.max(0, parts) },
  }
  effects.push({ type: 'storeHistory', history: state.history })
}
