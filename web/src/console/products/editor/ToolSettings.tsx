// A tool's name, and the form of its kind.
import { Card, Note } from '../../ui/layout.tsx'
import { useTexts } from '../../ui/useTexts.ts'
import { useEditing } from './context.ts'
import { NameSetting } from './controls.tsx'
import { texts } from './i18n/index.ts'
import { keysAt, renameTool, toolPath } from './recipe.ts'
import { toolKinds, type ToolFormProps } from './toolKinds.ts'

export function ToolSettings({ tool, ...shown }: Omit<ToolFormProps, 'path'>) {
  const text = useTexts(texts)
  const { recipe, changeText } = useEditing()
  const path = toolPath(tool)
  const tools = keysAt(recipe, ['tools'])
  if (tool && !tools.includes(tool)) return null
  const kind = toolKinds.find(({ name }) => keysAt(recipe, path).includes(name))
  return (
    <Card title={tool ? text.toolSettings : text.wholeImage}>
      {tool && (
        <NameSetting
          label={text.toolName}
          name={tool}
          taken={tools}
          onRenamed={(name) => changeText((yaml) => renameTool(yaml, tool, name), 'tool name')}
        />
      )}
      {kind ? (
        <kind.Form tool={tool} path={path} {...shown} />
      ) : (
        <Note tone="neutral">{text.noForm}</Note>
      )}
    </Card>
  )
}
