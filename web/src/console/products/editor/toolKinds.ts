// The kinds of tool that have a form. Each is a file in tools/, whose default export is a ToolKind.
import type { ComponentType } from 'react'
import type { Texts } from '../../../i18n/index.ts'
import type { texts } from './i18n/index.ts'
import type { NewTool } from './recipe.ts'
import type { Path } from './yamlEdit.ts'

export interface ToolFormProps {
  tool: string
  /** The name of the selected region. */
  region: string
  /** Of the tool's settings in the recipe. */
  path: Path
  /** Of the template that is shown. */
  shownKey: string
}

export interface ToolKind {
  /** The key by which a tool selects the kind. */
  name: string
  Form: ComponentType<ToolFormProps>
  /** What "New tool" offers. */
  presets: (NewTool & { title(text: typeof texts.en, t: Texts): string })[]
}

export const toolKinds = Object.values(
  import.meta.glob<ToolKind>('./tools/*.tsx', { eager: true, import: 'default' }),
)

export const toolPresets = toolKinds.flatMap((kind) => kind.presets)
