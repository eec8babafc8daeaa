// A barcode reader is a keyboard. This tells its keys from a person's by the timestamps of their events, which stay
// true when the page is too busy to handle them at once. All times are milliseconds.

/** Two keys closer than this are faster than a hand: 750 keys a minute. */
export const handGap = 80
/** A key that decides is held back this long, for it may begin a code. Also the longest pause within a code. */
export const quiet = 200
/** The longest pause after a character that means nothing on the page. No decision waits, so slow readers get longer. */
const quietInCode = 600
/** A worn key gives up to this many presses for one. */
const bounces = 3
/** Fewer characters without Enter are a slip of the finger, and no serial. */
const shortestCode = 3

export interface Press {
  character: string
  at: number
  /** What the key does when a person pressed it. */
  action?: () => void
  /** The action records something or opens a dialog, so it runs only if the key stays alone. */
  guarded?: boolean
}

export class ScanFilter {
  private presses: Press[] = []
  private lastAt = -Infinity
  private fast = false
  private timer?: ReturnType<typeof setTimeout>

  constructor(private readonly on: { scan(code: string): void; ignored(): void }) {}

  /** Takes a character. Returns true where it continues a code: the browser must not act on it. */
  press(p: Press): boolean {
    this.expire(p.at)
    this.fast ||= p.at - this.lastAt < handGap
    const inCode = this.fast || this.presses.some((x) => x.guarded || !x.action)
    this.lastAt = p.at
    this.presses.push(p)
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.flush(), this.pause)
    if (!inCode && !p.guarded) p.action?.()
    return inCode
  }

  /** Takes Enter or Tab. Returns true where it ends a code: it must not press a button or move the focus. */
  terminate(at: number): boolean {
    this.expire(at)
    const code = this.take()
      .map((p) => p.character)
      .join('')
      .trim()
    if (!code) return at - this.lastAt < quiet // the second half of CR LF
    this.lastAt = at
    this.on.scan(code)
    return true
  }

  /** Ends the keys so far without a terminator. */
  flush(): void {
    const fast = this.fast,
      presses = this.take(),
      first = presses[0]
    if (!first) return
    if (presses.length <= bounces && presses.every((p) => p.character === first.character)) {
      if (first.guarded) first.action?.()
    } else if (fast && presses.length >= shortestCode)
      this.on.scan(
        presses
          .map((p) => p.character)
          .join('')
          .trim(),
      )
    else if (presses.some((p) => p.guarded)) this.on.ignored()
  }

  private get pause(): number {
    return this.presses.some((p) => !p.action) ? quietInCode : quiet
  }

  /** On a busy page the next key can come before the timer that was due. */
  private expire(at: number): void {
    if (at - this.lastAt >= this.pause) this.flush()
  }

  private take(): Press[] {
    clearTimeout(this.timer)
    this.fast = false
    return this.presses.splice(0)
  }
}
