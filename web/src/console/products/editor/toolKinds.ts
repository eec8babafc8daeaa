// The kinds of tool that have a form. Each is a folder in tools/, whose index.tsx exports a ToolKind by default.
import type { ComponentType } from 'react'
import type { Language } from '../../../i18n/index.ts'
import type { Fault } from '../../../state/faults.ts'
import type { RegionResult, ToolValue } from '../../../wire.gen.ts'
import type { Side } from './LimitBar.tsx'
import { boxOutline, fieldOf, isNumbers, type NewTool, type Recipe, type Shape } from './recipe.ts'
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
  /** Begins to add another check, as its card does. */
  addCheck(card: string): void
}

/** One answer to "What do you want to check?". */
interface Card {
  /** The key of the card's words, and the name of its presets. */
  name: string
  /** The cards of all kinds are sorted by this number. */
  order: number
  /** The region is drawn as a circle. */
  isRound?: boolean
  /** The whole image is offered in place of a box. */
  takesWholeImage?: boolean
  /**
   * SVG paths in an area of 96 x 56 units. Each key is a role that cards.css styles. A card without a picture is
   * a second choice, which only another check's form offers.
   */
  picture?: Record<string, string | undefined>
}

/** The words of a kind that the editor shows outside the kind's form. */
interface ToolTexts {
  /** The words of each card. `where` tells the user where to draw the box. */
  cards: Record<string, { title: string; example: string; where: string }>
  /** The faults that still pass. This is shown beside proposed settings. */
  notVerified?: string
}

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
  /** Edits what a proposal implies outside the kind's own keys. `before` is the tool before the proposal. */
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
  /** The id of the answer in which a proposal takes a clicked point of the template. */
  picks?: string
  /** Replaces the text `notVerified` for some settings. */
  notVerified?(settings: Recipe, language: Language): string | undefined
  texts: Record<Language, ToolTexts>
  cards: Card[]
  /** What the card of that name adds. Of several with one name, the first that suits the template is taken. */
  presets: NewTool[]
}

export const toolKinds = Object.values(
  import.meta.glob<ToolKind>('./tools/*/index.tsx', { eager: true, import: 'default' }),
)

/** A classifier has the key "model" as well, but a form of its own. */
export const kindOf = (tool?: Recipe) =>
  toolKinds.find(({ name }) => (tool?.sort ? name === 'sort' : tool?.[name] !== undefined))

export const toolPresets = toolKinds.flatMap((kind) => kind.presets)

/** The cards of all kinds with their words, in the order in which they are offered. */
export const cardsIn = (language: Language) =>
  toolKinds
    .flatMap(({ name, cards, texts }) =>
      cards.map((it) => ({ ...it, kind: name, ...texts[language].cards[it.name] })),
    )
    .toSorted((a, b) => a.order - b.order)

/** The boxes that a tool has in its settings. */
export const boxesOf = (recipe: Recipe, tool: string, language: Language) =>
  toolKinds.flatMap((kind) =>
    (kind.boxes?.(language) ?? []).flatMap(({ path: key, label }) => {
      const path = ['tools', tool, kind.name, ...key]
      const box = valueAt(recipe, path)
      return isNumbers(box, 4) ? [{ id: fieldOf(path), path, label, ...boxOutline(box) }] : []
    }),
  )
