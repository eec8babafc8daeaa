// Writes the outcome of each test in the format of `go test -json`, so that scripts/test.sh can
// name and repeat a failed browser test in the same way as a Go test.
import { mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import type { Reporter, TestCase, TestError, TestResult } from '@playwright/test/reporter'

function describe({ location, message, value }: TestError): string {
  const place = location ? `${basename(location.file)}:${location.line}: ` : ''
  return `${place}${stripVTControlCharacters(message ?? value ?? '')}\n`
}

export default class ResultsReporter implements Reporter {
  private readonly events: object[] = []

  constructor(private readonly options: { outputFile: string }) {}

  onTestEnd(test: TestCase, { status, errors, duration }: TestResult): void {
    const expected = status === 'skipped' ? 'skip' : 'pass'
    this.events.push({
      Action: status === test.expectedStatus ? expected : 'fail',
      Package: `web/e2e/${basename(test.location.file)}`,
      // The first three titles are those of the root, the project and the file.
      Test: test.titlePath().slice(3).join(' › '),
      Elapsed: duration / 1000,
      Output: errors.map(describe).join(''),
    })
  }

  /** An error outside of a test, such as one of a worker's fixture. */
  onError(error: TestError): void {
    this.events.push({ Action: 'fail', Package: 'web/e2e', Output: describe(error) })
  }

  onEnd(): void {
    const { outputFile } = this.options
    mkdirSync(dirname(outputFile), { recursive: true })
    writeFileSync(outputFile, this.events.map((event) => `${JSON.stringify(event)}\n`).join(''))
  }

  printsToStdio(): boolean {
    return false
  }
}
