// The margin that a shift may move out of the image, in the editor of a product that was stored without one.
import { readFileSync, writeFileSync } from 'node:fs'
import { auditConsole } from './support/audit.ts'
import { recipe, renderBoards } from './support/boards.ts'
import { expect, test } from './support/fixtures.ts'

test.use({
  nodeSetup: {
    async prepare(node) {
      await renderBoards(node, 1, '--products=1')
      const file = node.path('recipes', `${recipe}.yaml`)
      writeFileSync(file, readFileSync(file, 'utf8').replace(', unseen_margin_px: 6', ''))
    },
  },
})

test('the editor asks for the margin once, and shades it on the template', async ({
  node,
  page,
  review,
}) => {
  const warnings = async () => (await node.get<{ warnings: string[] }>('v1/status')).warnings.join()
  await expect.poll(warnings).toContain('states no margin that may leave the image')
  await review.open(node, { hash: `products/${recipe}` })
  const question = page.getByText(/How much of the template’s edge may leave the image/)
  const margin = page.getByLabel('Margin that may leave the image, px')
  const band = page.locator('.unseen-margin')
  await expect(question).toBeVisible()
  await expect(review.button('Use this margin')).toBeDisabled()
  await expect(band).toHaveCount(0)
  await auditConsole(review, 'margin-question', { quick: true })

  await margin.fill('6')
  await review.button('Use this margin').click()
  await expect(question).toBeHidden()
  await expect(band).toBeVisible()
  await expect(page.getByText(/states no margin/)).toHaveCount(0)
  await page.locator('.panel-tabs').getByRole('button', { name: 'Template' }).click()
  await expect(margin).toHaveValue('6')
  await auditConsole(review, 'margin-shown', { quick: true })

  await margin.fill('0')
  await expect(band).toHaveCount(0)
  await expect(question).toBeHidden()
})
