# Zensical's settings. render.py adds site_name and nav.
theme:
  font: false # web fonts need a network
  logo: assets/icon.svg
  favicon: assets/icon.svg
  features: [content.code.copy, navigation.footer, navigation.sections, toc.follow]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default, toggle: { icon: lucide/moon, name: Use the dark theme } }
    - { media: "(prefers-color-scheme: dark)", scheme: slate, toggle: { icon: lucide/sun, name: Use the light theme } }
plugins: [search, offline]
extra:
  # Unless a polyfill has "iframe-worker" in its name, the offline plugin loads one from the internet.
  polyfills: [assets/no-iframe-worker.js]
extra_css: [assets/manual.css]
# Only what GitHub also renders, with GitHub's anchors.
markdown_extensions:
  - tables
  - sane_lists
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }
