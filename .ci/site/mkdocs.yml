# The settings of `make docs`. stage.py adds the menu from docs/README.md.
site_name: Chancery
site_url: https://chancery-gateway.github.io/chancery/
repo_url: https://github.com/chancery-gateway/chancery
strict: true
validation: {invalid_links: true, invalid_link_anchors: true}
theme:
  font: false
  features: [content.code.copy, navigation.sections, navigation.tabs, search.highlight]
extra_css: [site.css]
# The theme downloads Mermaid from a CDN unless the page has loaded it.
extra_javascript: [mermaid/dist/mermaid.tiny.js, site.js]
markdown_extensions:
  - tables
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        - {name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_code_format ""}
