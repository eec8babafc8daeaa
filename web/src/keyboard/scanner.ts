// A barcode reader is a keyboard. Its keys are told from a person's by the events' timestamps, which stay
// correct even if the page is too busy to handle them at once. All times are milliseconds.

/** Two keys closer than this are faster than a hand: 750 keys a minute. */
export const minHumanInterval = 80
/** A key that decides is held back this long, for it may begin a code. Also the longest pause within a code. */
export const decisionDelay = 200
/** The longest pause after a character that is no shortcut, or with which a person may begin to type a serial. */
const maxPauseInCode = 700
/** The longest pause within a serial that a person is typing. No decision is waiting any more. */
const maxPauseInTyping = 2000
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
  /** A person who has not clicked the search field may begin to type a serial with this key. */
  mayBeginSerial?: boolean
}

interface Listener {
  /** typed: the code came at the speed of a hand, so it may be only the start or the end of a serial. */
  onScan(code: string, typed: boolean): void
  onIgnored(): void
  /** Reports whether keys are held back. */
  onWaiting?(waiting: boolean): void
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

  constructor(private readonly listener: Listener) {}

  /** Takes a character. Returns true where it continues a code: the browser must not act on it. */
  press(press: Press): boolean {
    this.expire(press.at)
    this.fast ||= press.at - this.lastAt < minHumanInterval
    const inCode = this.fast || this.presses.some((earlier) => earlier.guarded || !earlier.action)
    this.lastAt = press.at
    this.presses.push(press)
    this.listener.onWaiting?.(true)
    clearTimeout(this.timer)
    this.timer = setTimeout(() => this.flush(), this.maxPause)
    if (!inCode && !press.guarded) press.action?.()
    return inCode
  }

  /** Takes Enter or Tab. Returns true where it ends a code: it must not press a button or move the focus. */
  terminate(at: number): boolean {
    this.expire(at)
    const typed = this.isTyping
    const code = toCode(this.take())
    if (!code) return at - this.lastAt < decisionDelay // the second half of CR LF
    this.lastAt = at
    this.listener.onScan(code, typed)
    return true
  }

  /** Ends the keys so far without a terminator. */
  flush(): void {
    const { fast, isOneKey, isTyping } = this
    const presses = this.take()
    const first = presses[0]
    if (!first) return

    if (isOneKey) {
      if (first.guarded) first.action?.()
    } else if ((fast || isTyping) && presses.length >= minCodeLength) {
      this.listener.onScan(toCode(presses), isTyping)
    } else if (presses.some((press) => press.guarded)) {
      this.listener.onIgnored()
    }
  }

  /** Whether the keys so far are one key, with its bounces. */
  private get isOneKey(): boolean {
    const { presses } = this
    const bounces = (press: Press, i: number) =>
      press.character === presses[i].character && press.at - presses[i].at < decisionDelay
    return presses.length <= maxBounces && presses.slice(1).every(bounces)
  }

  /** Whether the keys so far are a serial from a person's hand. Keys that only change the view never are. */
  private get isTyping(): boolean {
    const { presses } = this
    if (!presses[0]?.mayBeginSerial || this.isOneKey) return false
    const isByHand = this.lastAt - presses[0].at >= (presses.length - 1) * minHumanInterval
    return isByHand && presses.some((press) => press.guarded || !press.action)
  }

  private get maxPause(): number {
    if (this.isTyping) return maxPauseInTyping
    const mayGoOn = this.presses[0]?.mayBeginSerial || this.presses.some((press) => !press.action)
    return mayGoOn ? maxPauseInCode : decisionDelay
  }

  /** On a busy page the next key can come before the timer that was due. */
  private expire(at: number): void {
    if (at - this.lastAt >= this.maxPause) this.flush()
  }

  private take(): Press[] {
    clearTimeout(this.timer)
    this.fast = false
    this.listener.onWaiting?.(false)
    return this.presses.splice(0)
  }
}
