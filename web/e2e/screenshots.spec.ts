// The README's screenshot, which no other test takes. Run: scripts/web.sh screenshots.
import { inspectedBoards } from './support/boards.ts'
import { test } from './support/fixtures.ts'

test.use({ nodeSetup: inspectedBoards(24), viewport: { width: 1440, height: 900 } })

test('a board, dark and in English', async ({ node, review }) => {
  await review.open(node)
  await review.press('KeyF', 'KeyD')
  await review.waitUntilDecidable()
  await review.screenshot('board')
})
