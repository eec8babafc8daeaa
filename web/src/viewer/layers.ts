export interface Adjustments {
  brightness: number
  contrast: number
  invert: boolean
}

/** What the viewer draws. */
export interface Layers {
  boxes: boolean
  heatmap: boolean
  heatmapOpacity: number
  difference: boolean
  /** The reference replaces the part's image while Space is held. */
  flicker: boolean
  adjustments: Adjustments
}

export const noAdjustments: Adjustments = { brightness: 1, contrast: 1, invert: false }

export const defaultLayers: Layers = {
  boxes: true,
  heatmap: false,
  heatmapOpacity: 0.55,
  difference: false,
  flicker: false,
  adjustments: noAdjustments,
}

export const isAdjusted = ({ brightness, contrast, invert }: Adjustments) =>
  brightness !== 1 || contrast !== 1 || invert

/** Undefined without adjustments: even a filter that changes nothing costs time in each frame. */
export function toCSSFilter(adjustments: Adjustments): string | undefined {
  if (!isAdjusted(adjustments)) return
  const { brightness, contrast, invert } = adjustments
  return `brightness(${brightness}) contrast(${contrast}) invert(${Number(invert)})`
}
