# Settings of openapi-python-client. It knows no images and few file types, so it is told to return them as bytes.
content_type_overrides:
  application/x-ndjson: application/octet-stream
  image/jpeg: application/octet-stream
  image/png: application/octet-stream
  text/csv: application/octet-stream
