// What the files of texts share. See "Texts" in web/README.md.

/** A number with its English noun: "1 part", "2 parts". */
export const count = (n: number | string, one: string, many = `${one}s`) =>
  `${n} ${Number(n) === 1 ? one : many}`

/** A group of texts by a value from the node or a recipe, which may be one that has no text. */
export const byValue = <T>(texts: Record<string, T>): Record<string, T | undefined> => texts
