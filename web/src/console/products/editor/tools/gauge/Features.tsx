// The two features of a distance or an angle.
import { useTexts } from '../../../../ui/useTexts.ts'
import { useEditing } from '../../context.ts'
import { ChoiceSetting } from '../../controls.tsx'
import { textAt } from '../../recipe.ts'
import type { ToolFormProps } from '../../toolKinds.ts'
import { removeValue, setValue } from '../../yamlEdit.ts'
import { texts } from './i18n/index.ts'

export const features = ['from', 'to']
export const widths = ['width', 'largest_width', 'smallest_width']

/** The two sides of a dark object, one in each half of the region. */
export function firstFeatures([left, top, right, bottom]: number[]) {
  const x = (share: number) => Math.round(left + share * (right - left))
  const y = (share: number) => Math.round(top + share * (bottom - top))
  const edge = { shape: 'edge', object: 'dark' }
  return {
    from: { ...edge, box: [x(0.05), y(0.25), x(0.45), y(0.75)] },
    to: { ...edge, box: [x(0.55), y(0.25), x(0.95), y(0.75)], direction_deg: 180 },
  }
}

export function ShapeChoices({ path, follow }: ToolFormProps) {
  const text = useTexts(texts)
  const at = (...keys: string[]) => [...path, 'gauge', ...keys]
  // The side is relative to the first straight edge, and two circles have none.
  const setShape = (key: string) => (shape: string) =>
    follow((yaml) =>
      removeValue(
        setValue(removeValue(yaml, at('side')), at(key, 'shape'), shape),
        at(key, shape === 'edge' ? 'arc_deg' : 'direction_deg'),
      ),
    )
  return features.map((key, i) => (
    <ChoiceSetting
      key={key}
      label={`${text.box(i + 1)}: ${text.shape}`}
      path={at(key, 'shape')}
      options={Object.entries(text.shapes)}
      onChosen={setShape(key)}
    />
  ))
}

export function SideChoice({ path }: ToolFormProps) {
  const text = useTexts(texts)
  const { recipe } = useEditing()
  const at = (...keys: string[]) => [...path, 'gauge', ...keys]
  const measure = textAt(recipe, at('measure'))
  const hasStraightEdge = features.some((key) => textAt(recipe, at(key, 'shape')) === 'edge')
  return (
    hasStraightEdge && (
      <ChoiceSetting
        label={text.side}
        hint={text.sideHint}
        path={at('side')}
        options={[
          ['', text.sideFromBoxes],
          ...Object.entries(measure === 'angle' ? text.turns : text.sides),
        ]}
      />
    )
  )
}
