/** Splits the subject of an expiry_corrected alarm, which is LOT/EXPIRY/PARTS. The lot may contain slashes. */
export function earlierExpiryOf(subject: string) {
  const words = subject.split('/')
  return { lot: words.slice(0, -2).join('/'), expiry: words.at(-2), parts: words.at(-1) }
}
