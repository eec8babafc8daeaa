// Writes a few lines for each failed test to a file, which scripts/test.sh prints last.
import { mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import type { Location, Reporter, TestCase, TestError, TestResult } from '@playwright/test/reporter'

const maxMessageLength = 600

const where = ({ file, line }: Location) => `${basename(file)}:${line}`

function describe({ location, message, value }: TestError): string {
  const text = stripVTControlCharacters(message ?? value ?? '').replace(/\s+/g, ' ')
  return `  ${location ? `${where(location)}: ` : ''}${text.slice(0, maxMessageLength)}`
}

export default class FailureReporter implements Reporter {
  private readonly lines: string[] = []

  constructor(private readonly options: { outputFile: string }) {}

  onTestEnd(test: TestCase, { status, errors }: TestResult): void {
    if (status === test.expectedStatus) return
    this.lines.push(
      `FAIL ${where(test.location)} ${test.title}`,
      ...errors.slice(0, 2).map(describe),
    )
  }

  /** An error outside of a test, such as one of a worker's fixture. */
  onError(error: TestError): void {
    this.lines.push('FAIL outside of a test', describe(error))
  }

  onEnd(): void {
    const { outputFile } = this.options
    mkdirSync(dirname(outputFile), { recursive: true })
    writeFileSync(outputFile, this.lines.map((line) => `${line}\n`).join(''))
  }

  printsToStdio(): boolean {
    return false
  }
}
