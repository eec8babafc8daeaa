// Finds the characters that the text model has confused in a good print.

/** Normalises a text as the node does. It keeps fields such as {digits:2}. */
const tokensOf = (text: string): string[] =>
  text.toUpperCase().match(/\{.*?\}|[\p{L}\p{N}]/gu) ?? []
const folded = (text: string) => text.replaceAll('O', '0').replaceAll('I', '1')

function patternOf(token: string) {
  if (token[0] !== '{') return '(.)'
  return `(.{${token === '{TIME}' ? 4 : (token.match(/:(\d+)/)?.[1] ?? '1,')}})`
}

/**
 * Returns an expected character and the one that was read in its place, such as "VU". There is no such pair if a
 * digit was read as another, or if more than two pairs differ, because the print is then simply wrong.
 */
export function confusedPair(read: string, expected: string, declared: string): string | undefined {
  const tokens = tokensOf(expected)
  const match = new RegExp(`^${tokens.map(patternOf).join('')}$`, 'u').exec(tokensOf(read).join(''))
  if (!match) return undefined
  const known = folded(declared.toUpperCase())
  const pairs = tokens.flatMap((token, i) => {
    const [a, b] = folded(token + match[i + 1])
    const isSame = token[0] === '{' || a === b || known.includes(a + b) || known.includes(b + a)
    return isSame ? [] : [token + match[i + 1]]
  })
  const isWrong = new Set(pairs).size > 2 || pairs.some((pair) => /\d\d/.test(folded(pair)))
  return isWrong ? undefined : pairs[0]
}
