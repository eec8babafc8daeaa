# `make docs`. The navigation is not here: hooks.py takes it from docs/README.md.
site_name: Assay
docs_dir: ../../docs
site_dir: ../../build/docs
hooks: [hooks.py]
exclude_docs: /STATUS.md
not_in_nav: |
  /source/
  /images/

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false
  logo: assets/icon.svg
  favicon: assets/icon.svg
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: custom
      accent: custom
      toggle: {icon: material/weather-night, name: Dark theme}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: custom
      accent: custom
      toggle: {icon: material/weather-sunny, name: Light theme}
  features:
    - content.code.copy
    - navigation.footer
    - navigation.indexes
    - navigation.sections
    - navigation.tabs
    - navigation.top
    - search.highlight
    - toc.follow
extra_css: [assets/style.css]
extra:
  generator: false
  polyfills: [assets/iframe-worker.js]

plugins:
  # A key such as reject_at is one word, also after its section and a dot.
  - search: {separator: '[\s\-.,:;=!?/()\[\]{}"`]+'}
  - offline

markdown_extensions:
  - sane_lists
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # The anchors that git hosts make.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
