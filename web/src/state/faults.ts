// The plant's names for the faults of a check. Mirrors inspection.Tool.FaultOf. Pure functions.
import { pickLabel, type Language } from '../i18n/index.ts'
import type { Recipe, Tool } from '../wire.gen.ts'
import { parseKind } from './kind.ts'

export type Fault = 'too_low' | 'too_high' | 'not_found' | 'full' | 'empty'

type Checks = Pick<Recipe, 'tools' | 'regions'>

/** The most exact fault that a kind of defect stands for. */
export function faultOf(tool: Tool, kind: string): Fault | undefined {
  const { class: name, value = '', fill } = parseKind(kind)
  if (name === 'edge_not_found' && tool.kind === 'gauge') return fill ?? 'not_found'
  if (name === 'code_unread' && tool.kind === 'code') return 'not_found'
  if (tool.namedValues?.includes(value)) return name === 'below_limit' ? 'too_low' : 'too_high'
}

/** The name that each check which can report a kind of defect gives it. The name is '' if that check has none. */
export function faultNames(recipe: Checks, kind: string, language: Language, tool = ''): string[] {
  const { region, fill } = parseKind(kind)
  const inRegion = recipe.regions.filter(({ name }) => !region || name === region)
  return (tool ? [tool] : inRegion.map((it) => it.tool)).flatMap((name) => {
    const check = recipe.tools[name]
    const fault = check && faultOf(check, kind)
    if (!fault) return []
    const named = check.faults?.[fault] ?? (fill && check.faults?.not_found)
    const labels = named?.labels ?? {}
    // The plant's name says more than the built-in one, even in another language.
    return pickLabel(labels, language, Object.values(labels)[0] ?? '')
  })
}

/** The plant's name for a kind of defect that a tool has reported, or ''. */
export const faultName = (
  recipe: Checks | undefined,
  kind: string,
  language: Language,
  tool = '',
) => (recipe && tool && faultNames(recipe, kind, language, tool)[0]) || ''
