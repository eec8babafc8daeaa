# Settings of openapi-python-client. It knows no images and few file types, so it is told to treat them as bytes.
content_type_overrides:
  application/x-ndjson: application/octet-stream
  application/zip: application/octet-stream
  application/zstd: application/octet-stream
  image/bmp: application/octet-stream
  image/jpeg: application/octet-stream
  image/png: application/octet-stream
  image/tiff: application/octet-stream
  text/csv: application/octet-stream
