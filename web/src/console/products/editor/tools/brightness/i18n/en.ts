export const en = {
  checks: {
    presence: {
      title: 'Presence',
      example: 'A cap, a screw or a label is there',
      where:
        'Drag a box well within what must be there, so that it stays within if the part moves.',
    },
  },
  notVerified:
    'This check verifies only the mean brightness. A wrong or crooked item of the same brightness passes.',
  darkest: 'Darkest grey level',
  brightest: 'Brightest grey level',
  presenceHint:
    'Try a part that lacks the item: it must fail. If the empty place is as bright as the item, teach the item’s appearance.',
  teachPresence: 'Teach it from 20 images instead',
}
