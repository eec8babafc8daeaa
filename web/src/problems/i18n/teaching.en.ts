// Why teaching left an object out.
import type { Sentences } from './sentences.ts'

export const teaching = {
  TEACH_OBJECT_AT_BORDER: 'The object is cut off by the border.',
  TEACH_OBJECT_TOUCHES: 'The object touches another one, or is much larger than the others.',
  TEACH_OBJECT_UNMARKED: 'An object of a bad image is taught only if it is marked.',
} satisfies Sentences
