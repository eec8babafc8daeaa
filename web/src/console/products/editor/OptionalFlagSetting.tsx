import { useEditing } from './context.ts'
import { ChoiceSetting } from './controls.tsx'
import { removeValue, setValue, type Path } from './yamlEdit.ts'

interface Props {
  label: string
  path: Path
  titles: { unset: string; always: string; never: string }
}

/** A boolean key whose absence means something other than true or false. */
export function OptionalFlagSetting({ label, path, titles }: Props) {
  const { changeText } = useEditing()
  const choose = (value: string) =>
    changeText((yaml) => (value ? setValue(yaml, path, value === 'true') : removeValue(yaml, path)))
  return (
    <ChoiceSetting
      label={label}
      path={path}
      options={[
        ['', titles.unset],
        ['true', titles.always],
        ['false', titles.never],
      ]}
      onChosen={choose}
    />
  )
}
