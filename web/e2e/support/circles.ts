// Images of dark discs, for gauges.

/** Runs in the page. Each circle is x, y and diameter in mm, and a millimetre has 10 px. */
export function drawCircles(circles: number[][]): string {
  const canvas = Object.assign(document.createElement('canvas'), { width: 320, height: 240 })
  const pen = canvas.getContext('2d')!
  pen.fillStyle = 'gainsboro'
  pen.fillRect(0, 0, canvas.width, canvas.height)
  pen.fillStyle = '#222'
  for (const [x, y, diameter] of circles) {
    pen.beginPath()
    pen.arc(10 * x, 10 * y, 5 * diameter, 0, 2 * Math.PI)
    pen.fill()
  }
  return canvas.toDataURL().split(',')[1]
}
