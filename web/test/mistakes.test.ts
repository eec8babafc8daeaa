import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { countMistakes, type Counted } from '../src/console/collection/mistakes.ts'

const labels = {
  good: 'good',
  defective: 'bad',
  other_defect: 'bad',
  undecided: 'unlabelled',
} as const

const cases = JSON.parse(readFileSync('../inspection/tally/testdata/rows.json', 'utf8')) as {
  name: string
  rows: (Omit<Counted, 'label'> & { truth: keyof typeof labels })[]
  want: object
}[]

test.each(cases)('the page counts as the node does: $name', ({ rows, want }) => {
  const images = rows.map((row) => ({ ...row, label: labels[row.truth] }))
  expect(countMistakes(images)).toMatchObject(want)
})

test('the notes describe only the images that are counted', () => {
  const verdicts = ['PASS', 'REVIEW', 'FAIL', 'UNDETERMINED', undefined] as const
  const images = (['good', 'bad', 'unlabelled'] as const).flatMap((label) =>
    verdicts.map((verdict): Counted => ({ label, verdict, isFitted: true, isFromLine: true })),
  )
  expect(countMistakes(images)).toMatchObject({
    ofObjects: false,
    notHeldOut: 0,
    pending: 2,
    fitted: 7,
    taught: 0,
    badFromLine: 3,
  })
  expect(countMistakes([{ label: 'bad', verdict: 'FAIL', markedObjects: 2 }]).ofObjects).toBe(true)
})
