// The kinds of tool that have a form. Each is a file in tools/, whose default export is a ToolKind.
import type { ComponentType } from 'react'
import type { Texts } from '../../../i18n/index.ts'
import type { texts } from './i18n/index.ts'
import { boxOutline, fieldOf, isNumbers, type NewTool, type Recipe } from './recipe.ts'
import { valueAt, type Path } from './yamlEdit.ts'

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
  /** The keys below the kind that may hold a box. Each is drawn with the region. */
  boxes?(text: typeof texts.en): { path: Path; label: string }[]
  /** What "New tool" offers. */
  presets: (NewTool & { title(text: typeof texts.en, t: Texts): string })[]
}

export const toolKinds = Object.values(
  import.meta.glob<ToolKind>('./tools/*.tsx', { eager: true, import: 'default' }),
)

export const toolPresets = toolKinds.flatMap((kind) => kind.presets)

/** The boxes that a tool has in its settings. */
export const boxesOf = (recipe: Recipe, tool: string, text: typeof texts.en) =>
  toolKinds.flatMap((kind) =>
    (kind.boxes?.(text) ?? []).flatMap(({ path: key, label }) => {
      const path = ['tools', tool, kind.name, ...key]
      const box = valueAt(recipe, path)
      return isNumbers(box, 4) ? [{ id: fieldOf(path), path, label, ...boxOutline(box) }] : []
    }),
  )
