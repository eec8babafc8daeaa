export const en = {
  checks: {
    code: {
      title: 'A code',
      example: 'Data Matrix, QR or barcode',
      where: 'Drag a box around the code, with its blank margin.',
    },
  },
  notVerified:
    'This check does not verify the code’s print quality, or the text that is printed beside it.',
  codeFormat: 'Kind of code',
  codePattern: 'Regular expression',
  patternHint:
    'The expression .{12} accepts any 12 characters, and SN[0-9]+ accepts SN with any digits.',
  codeLength: 'Characters of data',
  checkCharacter: 'A check character follows',
  anyText: 'any text',
  sets: 'Use the code as',
  matches: 'Check it against',
  codeValues: { '': 'Nothing', serial: 'Serial', lot: 'Lot', 'serial,lot': 'Serial and lot' },
  dotted: 'Separate dots, as from a laser or a needle',
  modulePx: 'From dot to dot, px',
}
