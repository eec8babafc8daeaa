import { Field } from '../../../ui/layout.tsx'
import { useTexts } from '../../../ui/useTexts.ts'
import { useEditing } from '../context.ts'
import { listAt } from '../recipe.ts'
import type { Path } from '../yamlEdit.ts'
import { texts } from './i18n/index.ts'
import { ignoredBorders, setIgnoredBorders, type FoundObject } from './rules.ts'

interface Props {
  /** The mapping that has the key `ignore_border`. */
  rule: Path
  good: FoundObject[]
  /** Says what becomes of an object that is not ignored, unless a person is asked. */
  otherwise?: string
  disabled?: boolean
}

/** Chooses the sides at which an object that the border cuts is ignored. */
export function BorderChoice({ rule, good, otherwise, disabled }: Props) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const sides = listAt(recipe, [...rule, 'ignore_border']).map(String)
  const chosen = Object.keys(ignoredBorders).find(
    (it) => ignoredBorders[it].toSorted().join() === sides.toSorted().join(),
  )
  return (
    <Field label={text.atBorder}>
      <select
        value={chosen ?? ''}
        disabled={disabled}
        onChange={({ target: { value } }) =>
          changeText((yaml) => setIgnoredBorders(yaml, rule, ignoredBorders[value], good))
        }
      >
        {!chosen && <option value="">{text.otherBorders}</option>}
        {Object.keys(ignoredBorders).map((it) => (
          <option key={it} value={it}>
            {(it === 'none' && otherwise) || text.borders[it]}
          </option>
        ))}
      </select>
    </Field>
  )
}
