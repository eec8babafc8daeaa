import { expect, test } from 'vitest'
import { pathOf, selectImages } from '../src/console/products/try/files.ts'
import { sortModelFiles, weightsFiles } from '../src/console/versions/modelFiles.ts'

const filesAt = (...paths: string[]) =>
  paths.map((path) => ({ name: path.split('/').at(-1), webkitRelativePath: path }) as File)

test('each file of a folder is either selected or reported', () => {
  const skipped = {
    hidden: ['set/.old/1.png'],
    mask: ['set/mask/1.png', 'set/ground_truth/a/1/0.png', 'set/a/1_mask.png'],
    format: ['set/a/2.gif'],
    surplus: ['set/a/3.png'],
  }
  const images = ['set/a/1.png', 'set/a/fine/1.JPG', 'set/a/4.BMP', 'set/a/5.tif', 'set/a/6.pgm']
  const got = selectImages(filesAt(...images, ...Object.values(skipped).flat()), 5)
  expect(got.images.map(pathOf)).toEqual(images)
  expect(got.skipped).toEqual(skipped)
  expect(selectImages(filesAt('mask/1.png', 'mask/2.png')).images).toHaveLength(2)
})

test('weights beside a graph are uploaded under their own name', () => {
  const sorted = sortModelFiles(filesAt('x/v2.onnx', 'x/model.onnx_data', 'x/old/model.onnx.data'))
  expect(typeof sorted === 'object' && weightsFiles(sorted.files)).toEqual(['model.onnx_data'])
})
