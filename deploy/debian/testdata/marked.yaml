name: marked
budget: 30s
image: {size: [96, 96], refuse_repeated: false}
regions:
  - {name: mark, tool: serial, box: [0, 0, 96, 96]}
tools:
  serial: {code: {format: datamatrix}, sets: serial}
