// SVG paths that the pictures of several cards share.

export const disc = (x: number, y: number, r: number) =>
  `M${x - r},${y}a${r},${r} 0 1 0 ${2 * r},0a${r},${r} 0 1 0 ${-2 * r},0`

export const plate = 'M14,8h68v40h-68z'
