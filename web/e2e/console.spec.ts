import { expect, test } from './support/fixtures.ts'

test.use({ shareNode: true })

test("the operator's views load no console code", async ({ node, page, review }) => {
  const loaded: Promise<string>[] = []
  page.on('response', (response) => {
    if (!/\.(js|css)$/.test(response.url())) return
    const text = response.text()
    text.catch(() => {}) // the test may end while a file is still loading
    loaded.push(text)
  })
  // A class of the console's frame, and a text of its first page.
  const marks = ['console-page', 'Setup images']
  const marksLoaded = async () => {
    const code = (await Promise.all(loaded)).join()
    return marks.filter((mark) => code.includes(mark))
  }

  await review.open(node)
  await page.getByRole('banner').getByRole('link', { name: 'Line', exact: true }).click()
  await expect(page.getByRole('button', { name: 'Print' })).toBeVisible()
  expect(await marksLoaded()).toEqual([])

  await page.getByRole('link', { name: 'Stations', exact: true }).click()
  await expect.poll(marksLoaded).toEqual(marks)
})
