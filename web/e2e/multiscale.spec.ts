// An engineer with a long cycle time is offered the grade Multiscale, and takes it.
// The test runs only with the backbone: E2E_FINE_MODELS=DIR scripts/web.sh e2e multiscale.
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { auditConsole, axeViolations } from './support/audit.ts'
import { long } from './support/collection.ts'
import { fineModelsDir } from './support/environment.ts'
import { expect, test } from './support/fixtures.ts'
import { modelsDir } from './support/node.ts'
import { dropImages, filesIn, submit, teachingHash } from './support/teaching.ts'

const backbone = 'dinov2-small.onnx'

test.skip(!fineModelsDir, 'set E2E_FINE_MODELS')
test.setTimeout(2 * long.timeout)
test.use({
  viewport: { width: 1280, height: 800 },
  nodeSetup: {
    async prepare(node) {
      cpSync(join(fineModelsDir!, backbone), node.path(modelsDir, backbone))
      await node.cli(['render', '--covers', 'covers'])
    },
  },
})

test('teaching suggests the grade Multiscale, and states what it costs', async ({
  node,
  page,
  review,
}) => {
  await review.open(node, { hash: teachingHash('cover') })
  await dropImages(review, filesIn(node.path('covers', 'good')).slice(0, 6))
  await page.getByLabel('Seconds from one part to the next').fill('60')
  await submit(review, 'Teach')
  const report = page.locator('.teach-report')
  await expect(report).toContainText('Your cycle time allows the grade Multiscale')
  await expect(report).toContainText('about 3.1 times the storage')
  await auditConsole(review, 'multiscale-suggested', { findFaults: axeViolations })

  await submit(review, 'Teach with Multiscale')
  await expect(report).toContainText('The model has the grade Multiscale')
  await expect(report).not.toContainText('too slow')

  await page.getByLabel('Seconds from one part to the next').fill('0.01')
  await submit(review, 'Teach again')
  await expect(report).toContainText('This node seems too slow for the model')
  await auditConsole(review, 'multiscale-too-slow', { findFaults: axeViolations })
})
