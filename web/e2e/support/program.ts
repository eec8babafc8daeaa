// Runs the programs of bin/.
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { join } from 'node:path'
import { expect } from '@playwright/test'
import { binDir } from './environment.ts'

type LogRecord = Record<string, string>

const running = new Set<ChildProcessWithoutNullStreams>()
process.on('exit', () => running.forEach((child) => child.kill('SIGKILL')))

// The stack of a panic, or a report of the race detector. See internal/testutil/crash.
const crashReport = /goroutine \d+ [^[\n]*\[running|WARNING: DATA RACE/
const crashLogs: string[] = []

/** Throws if a program that has ended since the last call has logged a panic or a data race. */
export function failOnCrash(): void {
  const logs = crashLogs.splice(0).join('\n')
  if (logs) throw new Error(`a program's log has a panic or a data race:\n${logs}`)
}

/** A child process and its output so far. */
export class Program {
  stdout = ''
  stderr = ''
  /** The exit status, or null after a signal. */
  readonly exited: Promise<number | null>
  private readonly child: ChildProcessWithoutNullStreams

  /** With the input null, standard input stays open for `type`. */
  constructor(name: string, args: string[], cwd: string, input: string | null = '') {
    // Linux shares the CPU between sessions first. In ours, a busy process would starve a node's
    // low-priority inference threads, so each child gets its own.
    this.child = spawn(join(binDir, name), args, { cwd, detached: true })
    running.add(this.child)
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => (this.stdout += text))
    this.child.stderr.setEncoding('utf8').on('data', (text: string) => (this.stderr += text))
    this.child.on('error', (error) => (this.stderr += `${error.message}: run scripts/build.sh`))
    if (input !== null) this.child.stdin.end(input || undefined)
    this.exited = new Promise((resolve) => {
      this.child.on('close', (status) => {
        running.delete(this.child)
        if (crashReport.test(this.stderr)) crashLogs.push(this.stderr)
        resolve(status)
      })
    })
  }

  /** Waits for the program to end with the given status, and returns its standard output. */
  async output(status = 0): Promise<string> {
    const actual = await this.exited
    const report = [this.child.spawnargs.join(' '), this.stdout, this.stderr].join('\n')
    expect(actual, report).toBe(status)
    return this.stdout
  }

  /** Waits for the first JSON line that has the given field, and returns that line. */
  async waitForRecord(field: string): Promise<LogRecord> {
    const find = () => this.records().find((record) => field in record)
    await this.waitUntil(() => Boolean(find()))
    return find()!
  }

  /** Waits until a condition holds, and fails if the program ends first. */
  async waitUntil(holds: () => boolean): Promise<void> {
    await expect.poll(() => holds() || !running.has(this.child), { intervals: [20] }).toBe(true)
    if (!holds()) throw new Error(`${this.child.spawnfile} ended early:\n${this.stderr}`)
  }

  type(line: string): void {
    this.child.stdin.write(`${line}\n`)
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.child.kill(signal)
    await this.exited
  }

  private records(): LogRecord[] {
    const completeLines = [this.stdout, this.stderr].flatMap((s) => s.split('\n').slice(0, -1))
    return completeLines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line))
  }
}
