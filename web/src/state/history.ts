// The undo stack of this tab. It survives a reload.
import type { Transition } from './events.ts'
import type { UndoStep } from './state.ts'

const maxSteps = 500

/** Adds a step. It replaces one with the same id: a bulk decision may be repeated. */
export function pushStep(tx: Transition, step: UndoStep): void {
  setSteps(tx, [...stepsExcept(tx, step.decisionID), step])
}

export function removeStep(tx: Transition, decisionID: string): void {
  setSteps(tx, stepsExcept(tx, decisionID))
}

const stepsExcept = ({ state }: Transition, decisionID: string) =>
  state.history.steps.filter((step) => step.decisionID !== decisionID)

function setSteps({ state, effects }: Transition, steps: UndoStep[]): void {
  const added = steps.length - state.history.steps.length
  state.history = {
    steps: steps.slice(-maxSteps),
    decidedCount: state.history.decidedCount + added,
  }
  effects.push({ type: 'storeHistory', history: state.history })
}
