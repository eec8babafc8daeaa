# Images with a face in them must not be kept as samples: a product for the model beside this file.
name: no-faces
model: ultraface
budget: 500ms
fallback: REVIEW

image: {size: any} # min_size_px means pixels of whatever image comes
report_at: 0.1 # not below the manifest's score_floor

classes:
  face: {review_at: 0.5, reject_at: 0.8, severity: 4, min_size_px: 12, label: {en: face, zh-CN: 人脸}}
