// The kinds of tool that have a form. Each is a folder in tools/, whose index.tsx exports a ToolKind by default.
import type { ComponentType } from 'react'
import type { Language } from '../../../i18n/index.ts'
import type { Fault } from '../../../state/faults.ts'
import type { RegionResult, ToolValue } from '../../../wire.gen.ts'
import type { texts } from './i18n/index.ts'
import type { Side } from './LimitBar.tsx'
import { boxOutline, fieldOf, isNumbers, type Recipe, type Shape } from './recipe.ts'
import { valueAt, type Path } from './yamlEdit.ts'

export interface ToolFormProps {
  tool: string
  /** Absent for the model of a recipe without tools. */
  region?: Shape
  /** Of the tool's settings in the recipe. */
  path: Path
  /** Of the image that is shown. */
  result?: RegionResult
  /** Makes an edit after which no setting fits any more, and takes all settings from the template again. */
  repurpose(to: (yaml: string) => string): void
  /** Makes an edit, and takes the settings from the template again unless a person has edited them. */
  follow(to: (yaml: string) => string): void
  /** Whether the next click within the region picks a point of the template. See ToolKind.picks. */
  picker: { isOn: boolean; set(isOn: boolean): void }
  /** Begins to add another check. */
  addCheck(check: string): void
}

/** One answer to "What do you want to check?". Its words are among the editor's texts. */
export type Card = keyof typeof texts.en.cards

/** A way to use a kind of tool. */
export interface Check {
  /** The key of the check's words, and the name by which the node knows it as a card. */
  name: string
  /** The card that offers the check. Without a card, only another check's form offers it. */
  card?: Card
  /** The checks of all kinds are sorted by this number. A card takes the place and the picture of its first check. */
  order: number
  /** The region is drawn as a circle. */
  isRound?: boolean
  /** A circle is offered in place of a box, although the tool needs none for most of its settings. */
  mayBeRound?: boolean
  /** The whole image is offered in place of a box. */
  takesWholeImage?: boolean
  /** SVG paths in an area of 96 x 56 units. Each key is a role that cards.css styles. */
  picture?: Record<string, string | undefined>
}

/** The words of a kind that the editor shows outside the kind's form. */
interface ToolTexts {
  /** The words of each check. `where` tells the user where to draw the box. */
  checks: Record<string, { title: string; example: string; where: string }>
  /** The faults that still pass. This is shown beside proposed settings. */
  notVerified?: string
}

type OtherOutline = 'circle' | 'polygon'

export interface ToolKind {
  /** The key by which a tool selects the kind. */
  name: string
  /** Shows every limit, and fits the panel without scrolling. */
  Form: ComponentType<ToolFormProps>
  /** The settings that few people need. */
  Advanced?: ComponentType<ToolFormProps>
  /** The keys that are marked after a proposal, with dots between nested keys. Absent if the kind proposes nothing. */
  proposed?: string[]
  /** The faults that can get the plant's names. By default, a kind with proposed limits has too_low and too_high. */
  faults?(tool: Recipe): Fault[]
  /** Its proposed settings depend on the camera, so the editor records their origin. */
  hasConstants?: boolean
  /** Edits what a proposal implies outside the kind's own keys. `before` is the tool before the proposal, and empty for a new tool. */
  afterProposal?(yaml: string, path: Path, before: Recipe): string
  /** The room that the tool needs around what it draws, as a share of the drawing's longer side. */
  margin?: number
  /** The values to show, if the result lacks a limit that the tool's settings have. */
  values?(result: RegionResult, tool: Recipe): ToolValue[]
  /** Moves one limit of a value, and no other limit. path is that of the tool. */
  setLimit?(yaml: string, path: Path, value: ToolValue, side: Side, to: number): string
  /** The keys below the kind that may hold a box. Each is drawn with the region. */
  boxes?(language: Language): { path: Path; label: string }[]
  /** The key below the kind for the ring within the region, or within the box at a path. Undefined without a ring. */
  ringOf?(settings: Recipe, box?: Path): Path | undefined
  /** See outlinesOf. By default, a region may have any outline. */
  outlines?(settings: Recipe): OtherOutline[]
  /** The id of the answer in which a proposal takes a clicked point of the template. */
  picks?: string
  /** Replaces the text `notVerified` for some settings. */
  notVerified?(settings: Recipe, language: Language): string | undefined
  texts: Record<Language, ToolTexts>
  checks: Check[]
}

export const toolKinds = Object.values(
  import.meta.glob<ToolKind>('./tools/*/index.tsx', { eager: true, import: 'default' }),
)

/** A classifier has the key "model" as well, but a form of its own. */
export const kindOf = (tool?: Recipe) =>
  toolKinds.find(({ name }) => (tool?.sort ? name === 'sort' : tool?.[name] !== undefined))

/** The checks of all kinds, in the order in which they are offered. */
export const allChecks = toolKinds
  .flatMap((kind) => kind.checks.map((it) => ({ ...it, kind })))
  .toSorted((a, b) => a.order - b.order)

export const checkNamed = (name?: string) => allChecks.find((it) => it.name === name)

export const checksOf = (card?: Card) => allChecks.filter((it) => card && it.card === card)

/** The outlines besides a box that make a difference to a tool. */
export function outlinesOf(tool?: Recipe): OtherOutline[] {
  const kind = kindOf(tool)
  return kind?.outlines?.(tool![kind.name] as Recipe) ?? ['circle', 'polygon']
}

/** The boxes that a tool has in its settings. */
export const boxesOf = (recipe: Recipe, tool: string, language: Language) =>
  toolKinds.flatMap((kind) =>
    (kind.boxes?.(language) ?? []).flatMap(({ path: key, label }) => {
      const path = ['tools', tool, kind.name, ...key]
      const box = valueAt(recipe, path)
      return isNumbers(box, 4) ? [{ id: fieldOf(path), path, label, ...boxOutline(box) }] : []
    }),
  )
