// The decisions of this tab, for undo. They outlast a reload.

/** Where the operator was at a decision: undo leads back there. A bulk decision has its id as saying, and no place. */
export interface Step {
  saying: string
  author: string
  board: string
  call: number
  words: string[]
  bulk?: boolean
}

const key = 'assay.steps',
  mostSteps = 500

export class History {
  private steps: Step[]
  decided: number

  constructor(private readonly session: Storage) {
    const kept = JSON.parse(session.getItem(key) ?? '{}') as { history?: Step[]; decided?: number }
    this.steps = kept.history ?? []
    this.decided = kept.decided ?? 0
  }

  last = (author: string) => this.steps.findLast((s) => s.author === author)

  add(step: Step): void {
    this.save([...this.without(step.saying), step])
  }
  remove(saying: string): void {
    this.save(this.without(saying))
  }

  private without(saying: string): Step[] {
    return this.steps.filter((s) => s.saying !== saying)
  }

  private save(steps: Step[]): void {
    this.decided += steps.length - this.steps.length
    this.steps = steps.slice(-mostSteps)
    this.session.setItem(key, JSON.stringify({ history: this.steps, decided: this.decided }))
  }
}
