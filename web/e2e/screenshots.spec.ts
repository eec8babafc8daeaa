// The two screenshots of docs/review.md that no other test takes. Run: scripts/web.sh screenshots.
import { inspectedBoards } from './support/boards.ts'
import { test } from './support/fixtures.ts'

test.use({ nodeSetup: inspectedBoards(24), viewport: { width: 1440, height: 900 } })

test('a board, dark and in English', async ({ node, review }) => {
  await review.open(node)
  await review.press('KeyF', 'KeyD')
  await review.waitUntilDecidable()
  await review.screenshot('board')
})

test('a whole board, light and in Chinese', async ({ node, newReviewPage }) => {
  const review = await newReviewPage('李娜')
  await review.open(node, { lang: 'zh', theme: 'light' })
  await review.press('KeyF', 'KeyD', 'Digit0')
  await review.waitUntilDecidable()
  await review.screenshot('light')
})
