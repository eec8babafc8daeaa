import { expect, test } from 'vitest'
import { countMistakes, type Counted } from '../src/console/collection/mistakes.ts'

// TestMistakesCountEveryLabelledImageThatHasAVerdict has the same rules for the node.
test('a bad image that passes and a good image that does not are mistakes', () => {
  const verdicts = ['PASS', 'REVIEW', 'FAIL', 'UNDETERMINED', undefined] as const
  const images = (['good', 'bad', 'unlabelled'] as const).flatMap((label) =>
    verdicts.map((verdict): Counted => ({ label, verdict, isFitted: true, isFromLine: true })),
  )
  expect(countMistakes(images)).toEqual({
    badObjects: 0,
    ofObjects: false,
    bad: 4,
    missed: 1,
    good: 4,
    falseCalls: 3,
    notHeldOut: 0,
    pending: 2,
    fitted: 8,
    taught: 0,
    badFromLine: 4,
  })
})

test('each marked object is a bad part', () => {
  const images: Counted[] = [
    { label: 'bad', verdict: 'PASS', markedObjects: 5, missedObjects: 2 },
    { label: 'bad', verdict: 'REVIEW' },
  ]
  expect(countMistakes(images)).toMatchObject({ bad: 6, missed: 2, badObjects: 5, ofObjects: true })
})
