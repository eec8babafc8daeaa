// The English texts for installing the text model and the larger backbone.
export const en = {
  text: {
    title: 'Text model',
    about: 'It reads printed lots, dates and serials.',
    install: 'Install the text model',
    steps:
      'Download inference.onnx and inference.yml from the model’s makers, and choose both files here.',
  },
  backbone: {
    title: 'More accurate model',
    about:
      'It misses fewer surface defects, and is slower. Products use it once they are taught again.',
    install: 'Install the more accurate model',
    steps:
      'Assay downloads 88 MB from this address, and verifies the file. If it has no internet access, download the file yourself and choose it here.',
  },
  another: 'Install another text model',
  anotherHint:
    'A product keeps its text model until you choose another one there, and release that change.',
  chooseFiles: 'Choose files',
  noFiles: 'No file is chosen',
  upload: 'Upload and install',
  download: 'Download and install',
  downloading: 'Downloading and checking…',
  installed: 'Installed',
  missing: 'Not installed',
  origin: (name: string, time: string) => `installed by ${name}, ${time}`,
  local: 'This node has it in its package or its folder of models.',
  notEverywhere: 'The model is installed, but has not reached every node yet.',
  choose: 'Choose a text model',
}
