// A barcode reader is a keyboard. Its keys are told from a person's by the events' timestamps, which stay
// correct even if the page is too busy to handle them at once. All times are milliseconds.

/** Two keys closer than this are faster than a hand: 750 keys a minute. */
export const minHumanInterval = 80
/** A key that decides is held back this long, for it may begin a code. Also the longest pause within a code. */
export const decisionDelay = 200
/** The longest pause after a character that is no shortcut. No decision is waiting, so slow readers get longer. */
const maxPauseInCode = 600
/** A worn key gives up to this many presses for one. */
const maxBounces = 3
/** Fewer characters without Enter are a typing error, not a serial. */
const minCodeLength = 3

export interface Press {
  character: string
  at: number
  /** What the key does when a person pressed it. */
  action?: () => void
  /** The action records something or opens a dialog, so it runs only if the key stays alone. */
  guarded?: boolean
}

const toCode = (presses: Press[]) =>
  presses
    .map((press) => press.character)
    .join('')
    .trim()

export class ScanFilter {
  private presses: Press[] = []
  private lastAt = -Infinity
  private fast = false
  private timer?: ReturnType<typeof setTimeout>

  constructor(private readonly listener: { onScan(code: string): void; onIgnored(): void }) {}

  /** Takes a character. Returns true where it continues a code: the browser must not act on it. */
  press(press: Press): boolean {
    this.expire(press.at)
    this.fast ||= press.at - this.lastAt < minHumanInterval
    const inCode = this.fast || this.presses.some((earlier) => earlier.guarded || !earlier.action)
    this.lastAt = press.at
    this.presses.push(press)
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.flush(), this.maxPause)
    if (!inCode && !press.guarded) press.action?.()
    return inCode
  }

  /** Takes Enter or Tab. Returns true where it ends a code: it must not press a button or move the focus. */
  terminate(at: number): boolean {
    this.expire(at)
    const code = toCode(this.take())
    if (!code) return at - this.lastAt < decisionDelay // the second half of CR LF
    this.lastAt = at
    this.listener.onScan(code)
    return true
  }

  /** Ends the keys so far without a terminator. */
  flush(): void {
    const fast = this.fast
    const presses = this.take()
    const first = presses[0]
    if (!first) return

    const isOneKey =
      presses.length <= maxBounces && presses.every((press) => press.character === first.character)
    if (isOneKey) {
      if (first.guarded) first.action?.()
    } else if (fast && presses.length >= minCodeLength) {
      this.listener.onScan(toCode(presses))
    } else if (presses.some((press) => press.guarded)) {
      this.listener.onIgnored()
    }
  }

  private get maxPause(): number {
    return this.presses.some((press) => !press.action) ? maxPauseInCode : decisionDelay
  }

  /** On a busy page the next key can come before the timer that was due. */
  private expire(at: number): void {
    if (at - this.lastAt >= this.maxPause) this.flush()
  }

  private take(): Press[] {
    clearTimeout(this.timer)
    this.fast = false
    return this.presses.splice(0)
  }
}
